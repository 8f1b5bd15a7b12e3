/**
 * Starts children in simulated processes of their own, as a fork would: it takes a while, may fail, and the exit is told to
 * the parent a little later and only while that runs.
 */
import { exitOfEnd } from "../../tree/supervision/exit.js";
import type { ChildExit, StartedChild, Starter } from "../../tree/supervision/starter.js";
import { sparedNow, whileSparing } from "../../tree/supervision/supervisor-stop.js";
import { isLiving, type SimulatedProcess } from "./process.js";
import type { SimulatedHost } from "../world/simulated-host.js";

/** Where a process is placed, and who started it. */
export type Place = Pick<SimulatedProcess, "host" | "owner" | "isDetached">;

/** The world in which processes are forked. */
export interface Forks {
  random(): number;
  newHost(path: string): SimulatedHost;
  make(path: string, place: Place): SimulatedProcess;
  kill(process: SimulatedProcess): void;
  /** Throws if a rule of the tree forbids this start. */
  mayStart(owner: SimulatedProcess, path: string): void;
}

interface Fork {
  /** Who starts it. */
  readonly parent: () => SimulatedProcess;
  readonly isDetached: boolean;
}

/** Longest time until a new process runs its program, and until its exit is known, milliseconds. */
const SPAWN_MS = 300;
const EXIT_MS = 20;

export function simulatedProcess(tree: Forks, { parent, isDetached }: Fork): Starter {
  return {
    outlivesParent: isDetached,
    start: async (context) => {
      const owner = parent();
      await new Promise<void>((resolve) => owner.host.clock.setTimeout(resolve, tree.random() * SPAWN_MS));
      context.signal.throwIfAborted();
      tree.mayStart(owner, context.path);
      return run(tree, owner, tree.make(context.path, { host: tree.newHost(context.path), owner, isDetached }));
    },
  };
}

function run(tree: Forks, owner: SimulatedProcess, child: SimulatedProcess): StartedChild {
  const { host, node } = child;
  void node.start();
  const exited = new Promise<ChildExit>((resolve) => {
    host.onKilled(() => {
      owner.host.clock.setTimeout(() => resolve(exitOf(child)), tree.random() * EXIT_MS);
    });
  });
  // The program ends with its node.
  void node.ended.then(() => host.clock.setTimeout(() => tree.kill(child), 1));
  const tell = (act: () => void): void => {
    if (isLiving(child)) host.clock.setTimeout(act, 1);
  };
  return {
    exited,
    stop: (timeoutMs) => {
      const spared = sparedNow();
      tell(() => void whileSparing(spared, () => node.shutdownTree({ timeoutMs, reason: "supervisor" })));
    },
    kill: () => tree.kill(child),
  };
}

function exitOf({ endReason }: SimulatedProcess): ChildExit {
  return exitOfEnd(endReason ?? "SIGKILL", { failure: null });
}
