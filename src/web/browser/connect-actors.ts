import type { ActorClient, ActorClientOptions, UntypedKinds } from "./api.js";
import { Connection } from "./connection.js";
import { failure } from "./error.js";
import type { GatewayTypes } from "./wire.js";

type KindsOf<Gateway extends GatewayTypes> = unknown extends Gateway["~kinds"]
  ? UntypedKinds
  : NonNullable<Gateway["~kinds"]>;

/**
 * Returns a client for the gateway at a URL. It connects when the first actor is used, and reconnects until it is
 * closed. Pass `typeof gateway` as the type argument to get the types of the exposed kinds.
 *
 * Outside a browser, a client without subscribers polls once a second. With a relative URL and no `fetch` option it
 * makes no request there, so pages can render on a server; `ready` and `request` reject with `INVALID_OPTION`.
 *
 * @throws ActorClientError if an option is invalid
 */
export function connectActors<Gateway extends GatewayTypes = GatewayTypes>(
  url: string | URL,
  options: ActorClientOptions = {},
): ActorClient<KindsOf<Gateway>> {
  checkOptions(options);
  const connection = new Connection({ ...options, url: String(url).replace(/\/$/, ""), login: {} });
  const { state } = connection;
  const client: ActorClient = {
    get status() {
      return state.value.status;
    },
    ref: (kind, id, { create = false } = {}) => connection.ref(kind, id, create),
    getSnapshot: () => state.value,
    subscribe: (observer) => state.subscribe(observer),
    reset: () => connection.reset(),
    close: () => connection.close(),
  };
  return client;
}

const OPTION_TYPES: Readonly<Record<keyof ActorClientOptions, string>> = {
  headers: "function",
  credentials: "string",
  onError: "function",
  deliveryTimeoutMs: "number",
  queueMax: "number",
  streamingTabsMax: "number",
  fetch: "function",
};

function checkOptions(options: ActorClientOptions): void {
  for (const [name, value] of Object.entries(options)) {
    const type = OPTION_TYPES[name as keyof ActorClientOptions] as string | undefined;
    if (type === undefined) throw failure("INVALID_OPTION", `${name} is not an option`);
    if (value === undefined || (typeof value === type && (type !== "number" || value > 0))) continue;
    throw failure("INVALID_OPTION", `${name} must be a ${type}${type === "number" ? " above 0" : ""}`);
  }
}
