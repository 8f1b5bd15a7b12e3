/** The options of a dashboard. */
import type { IncomingMessage } from "node:http";
import { InvalidOptionError } from "../../base/errors.js";
import { type ActionName, ACTIONS } from "../observe/model.js";
import { callable, delay, known, list, oneOf, record } from "../../base/option-checks.js";
import { namesOf } from "../../base/option-names.js";
import { text } from "../../coordination/client/request-checks.js";
import type { Workflows } from "../../workflows/api.js";

/** What a person may do and see. The server enforces both. */
export interface Rights {
  /** All actions, none, or those named, such as `["task.retry"]`. @default false */
  readonly allowActions?: boolean | readonly ActionName[];
  /**
   * Whether inputs, results and other data of your own are shown. `hide` shows them without the values of the named fields, at any
   * depth and in any case of letters. @default false
   */
  readonly payloads?: boolean | { readonly hide: readonly string[] };
}

/** A person whom `authorize` lets in. A right that is left out is that of the dashboard's options. */
export interface Access extends Rights {
  /** The name that actions are recorded with. */
  readonly who: string;
}

/** The options of `dashboard`. */
export interface DashboardOptions extends Rights {
  /**
   * Says who sent a request; `false`, `null` or `undefined` refuse it with 403. It is asked for every request for data, and again
   * every few seconds for an open stream. If it throws, the request fails with 500 and the error becomes a process warning.
   * @default every request with the token is accepted
   */
  readonly authorize?: (request: IncomingMessage) => Verdict | Promise<Verdict>;
  /** The secret in the link, 16 characters or more. @default a random one; with `authorize`, none is asked for */
  readonly token?: string;
  /**
   * The addresses under which browsers and proxies reach it, such as `https://ops.example.com`. `localhost` and IP addresses need no
   * entry; any other `Host` or `Origin` is refused. @default []
   */
  readonly origins?: readonly string[];
  /** How long a reading or an action may take, milliseconds. @default 10_000 */
  readonly timeoutMs?: number;
  /** Gives the workflows whose runs are shown. @default those of the node or client, or else the runs in the tree's store */
  readonly runs?: () => Promise<Workflows>;
}

type Verdict = Access | false | null | undefined;

export interface ResolvedRights extends Required<Rights> {
  readonly allowActions: readonly ActionName[];
}

const NAMES = Object.keys(ACTIONS) as readonly ActionName[];
const NONE: ResolvedRights = { allowActions: [], payloads: false };

/** All but the rights, and what the guard checks. @throws InvalidOptionError */
export function checkOptions(options: DashboardOptions): void {
  known("options", record("options", options), [
    ...namesOf(NONE),
    "authorize",
    "token",
    "origins",
    "timeoutMs",
    "runs",
  ]);
  if (options.authorize !== undefined) callable("authorize", options.authorize);
  if (options.runs !== undefined) callable("runs", options.runs);
  if (options.timeoutMs !== undefined) delay("timeoutMs", options.timeoutMs);
}

/** @throws InvalidOptionError */
export function resolveRights(rights: Rights, defaults = NONE): ResolvedRights {
  const { allowActions = defaults.allowActions, payloads = defaults.payloads } = rights;
  if (typeof payloads !== "boolean") {
    known("payloads", record("payloads", payloads), ["hide"]);
    for (const field of list("payloads.hide", payloads.hide)) text("payloads.hide", field);
  }
  return { allowActions: actionsOf(allowActions), payloads };
}

function actionsOf(allowed: boolean | readonly ActionName[]): readonly ActionName[] {
  if (typeof allowed === "boolean") return allowed ? NAMES : [];
  if (!Array.isArray(allowed))
    throw new InvalidOptionError("allowActions", allowed, "true, false or a list of actions");
  return allowed.map((name: ActionName) => oneOf("allowActions", name, NAMES));
}
