/**
 * Derives the runs of a node's children, and of the members of its pools, from their links. A link alone does not say whether
 * a child has restarted: its session may change within a run, and a new process can take its place between two heartbeats.
 *
 * A _run_ is one process of a child, and one start of its machine in that process.
 *
 * CRU1. A run that was announced ends exactly once, and before its successor is announced.
 * CRU2. A run is announced when it is ready and its first state has arrived, or else by its first event.
 * CRU3. An event is taken only from the present run. The older process of a handover is an exception, because it finishes
 *       its work beside the newer one.
 */
import { isAvailableState } from "../../machines/node/available.js";
import { isDeepStrictEqual } from "node:util";
import { isAmongClients } from "../tree/protocol/client-path.js";
import type { MachineResult } from "../tree/protocol/machine-events.js";
import {
  REASON_DRAINING,
  REASON_FIRST_STEP,
  REASON_HAS_STATE,
  REASON_LEAVING,
  REASON_SIGNALLED,
  STATES,
} from "../tree/protocol/messages.js";
import type { ChildLink } from "../tree/node/children/child-link.js";

export type RunStatus = "up" | "leaving" | "down" | "done";

export interface ChildRun {
  /** The child's path below the node. */
  readonly id: string;
  readonly link: ChildLink;
  readonly boot: string;
  /** How often the child's machine had restarted in that process. */
  readonly restarts: number;
  /** Null until the run is announced. */
  status: RunStatus | null;
  reported: unknown;
  output: unknown;
  /** Its posts for the node's machine that have come, and were neither taken nor dropped yet. */
  openPosts: number;
}

export interface ChildRunsPort {
  readonly path: string;
  /** The run's status or state has changed. */
  changed(run: ChildRun): void;
  /** The last open post of a run that has ended is gone. */
  released(): void;
  /** The child is no longer among the children. */
  removed(id: string): void;
}

const LEAVING_REASONS = REASON_SIGNALLED | REASON_DRAINING | REASON_LEAVING;

export class ChildRuns {
  readonly #port: ChildRunsPort;
  /** By id. A run is here from the first news of it until its end. */
  readonly #present = new Map<string, ChildRun>();

  constructor(port: ChildRunsPort) {
    this.#port = port;
  }

  /** The path of the node whose machine follows these children. */
  get path(): string {
    return this.#port.path;
  }

  /** Call it after a change of the link's session, report or state. */
  review(link: ChildLink): void {
    if (!isChild(link)) return;
    if (!link.isOpen) return this.ended(link);
    const run = this.#runOf(link);
    if (run.status !== null || isReady(run)) this.#update(run);
  }

  /** Call it before the link closes, if the child's farewell says that its machine has finished. */
  finished(link: ChildLink, { output }: MachineResult): void {
    if (!isChild(link) || !link.isOpen) return;
    const run = this.#runOf(link);
    run.output = output;
    this.#end(run, "done");
  }

  /** Ends the link's run, whatever the link's state. */
  ended(link: ChildLink): void {
    const run = this.#present.get(this.#idOf(link));
    if (run?.link === link) this.#end(run, "down");
  }

  removed(link: ChildLink): void {
    this.ended(link);
    this.#port.removed(this.#idOf(link));
  }

  /**
   * Takes a post that the child itself sends to the node's machine. Returns a function to call when the post is gone, or
   * undefined if its run has ended (CRU3).
   */
  admit(link: ChildLink, restarts: number): (() => void) | undefined {
    if (!isChild(link)) return () => {};
    if (!link.isOpen || restarts < link.machineRestarts) return undefined;
    link.noteMachineRestarts(restarts);
    const run = this.#runOf(link);
    if (run.status === null) this.#update(run); // CRU2
    run.openPosts++;
    return () => this.#release(run);
  }

  #release(run: ChildRun): void {
    run.openPosts--;
    if (run.openPosts === 0 && this.#present.get(run.id) !== run) this.#port.released();
  }

  #idOf(link: ChildLink): string {
    return link.path.slice(this.#port.path.length + 1);
  }

  #runOf(link: ChildLink): ChildRun {
    const { boot, machineRestarts: restarts } = link;
    const id = this.#idOf(link);
    const known = this.#present.get(id);
    if (known?.boot === boot && known.restarts === restarts && known.link === link) return known;
    if (known !== undefined) this.#end(known, "down"); // CRU1
    const run = { id, link, boot, restarts, status: null, reported: undefined, output: undefined, openPosts: 0 };
    this.#present.set(id, run);
    return run;
  }

  #update(run: ChildRun): void {
    const before = { status: run.status, reported: run.reported };
    if (hasOwnState(run)) run.reported = run.link.reported;
    // The next news of a machine that has finished is its end.
    if (run.status !== null && run.link.hasFinished) return;
    run.status = run.status === "leaving" || isLeaving(run.link) ? "leaving" : "up";
    if (run.status !== before.status || !isDeepStrictEqual(run.reported, before.reported)) this.#port.changed(run);
  }

  #end(run: ChildRun, status: "down" | "done"): void {
    this.#present.delete(run.id);
    if (run.status === null && status === "down") return;
    if (hasOwnState(run)) run.reported = run.link.reported;
    run.status = status;
    this.#port.changed(run);
  }
}

/** Pools, clients and the older process of a handover have links too. */
function isChild(link: ChildLink): boolean {
  return link.pool === null && link.isCurrent && !isAmongClients(link.path);
}

/** The link keeps the state of a predecessor until the run has reported. */
function hasOwnState({ link, boot, restarts }: ChildRun): boolean {
  return link.keptState?.boot === boot && link.keptState.restarts === restarts;
}

function isReady(run: ChildRun): boolean {
  const { link } = run;
  if (!link.isAttached || !link.hasReported || link.report === null) return false;
  const { state, reasons, machineRestarts = 0 } = link.report;
  const isAvailable = isAvailableState(STATES[state]);
  if (!isAvailable || machineRestarts !== run.restarts || (reasons & REASON_FIRST_STEP) !== 0) return false;
  return (reasons & REASON_HAS_STATE) === 0 || hasOwnState(run); // CRU2
}

/** A node that has failed or finished also rejects new calls, but its end follows. */
function isLeaving({ hasReported, hasFinished, report }: ChildLink): boolean {
  if (!hasReported || report === null || hasFinished || STATES[report.state] === "FAILED") return false;
  return (report.reasons & LEAVING_REASONS) !== 0;
}
