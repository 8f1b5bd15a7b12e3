/** One host of the demo's orders. */
import { actors, logActors } from "../../../actors.js";
import { createNode, type Log, type Transport } from "../../../index.js";
import { order } from "./order.js";

export const ROOT = "shop";
/** How long the demo waits for anything. A busy machine must not make it fail. */
export const PATIENCE_MS = 120_000;
/** How long the owner of a log may be silent before another process takes the log over. */
export const SILENCE_MS = 1_000;

/** Shorter than the defaults, so that the demo does not wait ten seconds for each dead host. */
export const DETECTION = { failureDetector: { pauseMs: 500, deadMs: 3_000 } } as const;

/** In one process, a killed host lives on without its network, and would report that. */

export interface RunningHost {
  /** Resolves when the root has admitted the host. */
  readonly ready: Promise<void>;
  /** Frees what is left of the host. */
  close(): Promise<void>;
}

export function startHost(name: string, transport: Transport, log: Log): RunningHost {
  const node = createNode({ path: `${ROOT}.${name}`, transport, logger: "silent", ...DETECTION });
  const state = logActors(log);
  const start = async (): Promise<void> => {
    await node.start();
    await actors(node).host([order], { state, timeoutMs: PATIENCE_MS });
  };
  return { ready: start(), close: () => node.stop({ timeoutMs: 200 }).finally(() => state.close()) };
}
