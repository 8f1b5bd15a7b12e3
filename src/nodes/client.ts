/** Clients: processes that use a tree without being part of it. */
import { known, record } from "../base/option-checks.js";
import { assertNotReserved, clientsPath } from "../tree/protocol/client-path.js";
import { assertToken } from "../tree/protocol/path.js";
import { randomId } from "../base/time/clock.js";
import { registerEndpoint } from "../tree/node/core/endpoint-core.js";
import { RunningNode } from "./create-node.js";
import type { Endpoint, NodeExtension } from "../node-api/node.js";
import type { Health } from "../tree/node/obstacles.js";
import type { NodeOptions } from "../tree/node/options/options.js";
import { resolveNodeOptions } from "../tree/node/options/resolve-options.js";
import { NodeRuntime } from "../tree/node/runtime.js";
import type { WaitOptions } from "../tree/node/wait.js";
import { FEATURES } from "./features.js";

const AS_FOR_NODES = [
  "transport",
  "commands",
  "authorize",
  "directSessionsMax",
  "treeId",
  "commandTimeoutMs",
  "hopsMax",
  "shutdownTimeoutMs",
  "detection",
  "heartbeat",
  "failureDetector",
  "concurrency",
  "queueMax",
  "linkQueueMax",
  "outcomesMax",
  "outcomesMaxBytes",
  "abandonedHandlersMax",
  "logger",
  "telemetry",
  "clock",
  "random",
] as const;

/** What a client shares with nodes means the same, and has the same default. */
export interface ClientOptions extends Pick<NodeOptions & NodeExtension, (typeof AS_FOR_NODES)[number]> {
  /** The path of the tree's root: `shop`. */
  readonly root: string;
  /** What kind of client it is, one id: `gateway`. Replicas share it; permissions and `authorize` go by it. */
  readonly name: string;
}

/** A process that uses a tree and is no node of it. Its `path` is `<root>._clients.<name>.<random id>`. */
export interface Client extends Endpoint, AsyncDisposable {
  readonly root: string;
  readonly name: string;
  /** Whether it has a session with a root that answers. */
  readonly connected: boolean;
  /** For `serveHealth`: the client is live until it ends, and ready while it has a session with the root or can call a direct pool without one. */
  readonly health: Health;
  /**
   * Waits until it has a session with the root. Calls need not wait for this: they do so themselves, until their deadlines.
   *
   * @throws WaitTimeoutError, which says what is in the way; NodeEndedError; the signal's reason
   */
  ready(options?: WaitOptions): Promise<void>;
}

/** With a short root and name, ids of calls fit behind the path without being hashed. */
const INSTANCE_LENGTH = 10;

/**
 * Creates a client, which looks for the root at once, and for the next one whenever that is gone. End it by `stop` or `await using`.
 *
 * A client can serve calls, through `commands` or `serve`. Listings, fan-outs and `shutdownTree()` leave clients out.
 * Its stop gives calls in flight up to `shutdownTimeoutMs`.
 *
 * @example
 * ```ts
 * await using gateway = createClient({ root: "shop", name: "gateway", transport: memoryTransport() });
 * await gateway.call("shop.orders", "reserve", { sku: "A1" });
 * ```
 *
 * @throws InvalidOptionError, InvalidPathError, TransportClosedError
 */
export function createClient(options: ClientOptions): Client {
  known("options", record("options", options), ["root", "name", ...AS_FOR_NODES]);
  const { root, name, ...shared } = options;
  assertToken("root", root);
  assertNotReserved("root", root);
  assertToken("name", name);
  const resolved = resolveNodeOptions({ ...shared, path: root });
  const runtime = new NodeRuntime(
    `${clientsPath(root)}.${name}.${randomId(resolved.random, INSTANCE_LENGTH)}`,
    resolved,
    FEATURES,
  );
  const node = new RunningNode(runtime);
  runtime.begin();
  const client: Client = {
    ...endpointOf(node),
    root,
    name,
    get connected() {
      return resolved.transport.connected && runtime.uplink?.isOpen === true;
    },
    get health() {
      return node.health;
    },
    ready: (waitOptions) => node.until("SYNCHRONIZED", waitOptions),
    [Symbol.asyncDispose]: () => node.stop(),
  };
  registerEndpoint(client, runtime.core);
  return client;
}

/** Without what only a node may do, also for those who use no types. */
function endpointOf(node: Endpoint): Endpoint {
  return {
    path: node.path,
    boot: node.boot,
    clock: node.clock,
    ended: node.ended,
    call: node.call.bind(node),
    request: node.request.bind(node),
    serve: node.serve.bind(node),
    watch: node.watch.bind(node),
    tree: node.tree.bind(node),
    followTree: node.followTree.bind(node),
    on: node.on.bind(node),
    onStop: node.onStop.bind(node),
    stop: node.stop.bind(node),
  };
}
