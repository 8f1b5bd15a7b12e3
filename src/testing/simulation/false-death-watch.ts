/**
 * Watches that nobody is declared dead who could have been heard: only a stall of its own that is longer than what is
 * forgiven, or a broken connection, makes a living child dead. The parent's own stalls are no excuse.
 */
import { isAvailableState } from "../../../machines/node/available.js";
import { forgivenStallMs } from "../../../machines/node/failure-detector.js";
import type { ChildChange, StateChange } from "../../tree/node/core/events.js";
import { isLiving, pausedMs, type SimulatedProcess } from "./process.js";
import type { SimulatedTree } from "./simulated-tree.js";

export class FalseDeathWatch {
  readonly #tree: SimulatedTree;
  readonly #forgivenMs: number;
  /** Time before a death in which what explains it has happened, milliseconds. */
  readonly #windowMs: number;
  /**
   * When each process got back the session that it had lost; Infinity while it lacks it. Its first session counts from
   * -Infinity: to be young is no excuse, since most simulated processes live for less than the window.
   */
  readonly #attachedSinceMs = new Map<SimulatedProcess, number>();

  constructor(tree: SimulatedTree) {
    const { heartbeat, failureDetector } = tree.plan.options;
    const { deadMs = 0, pauseMs = 0 } = failureDetector ?? {};
    this.#tree = tree;
    this.#forgivenMs = forgivenStallMs(heartbeat?.maxMs ?? 0, { deadMs, pauseMs });
    this.#windowMs = 2 * deadMs;
    if (this.#forgivenMs > 0) tree.spawned.push((process) => this.#watch(process));
  }

  #watch(process: SimulatedProcess): void {
    process.node.on("state.changed", (change) => this.#noteState(process, change));
    /** When each child was killed: its session ends with it. */
    const killedAtMs = new Map<string, number>();
    /** Children for which it has started a process. */
    const started = new Set<string>();
    process.node.on("supervision.decided", ({ id, decision, atMs }) => {
      if (decision === "killed") killedAtMs.set(id, atMs);
      if (decision === "started") started.add(id);
    });
    process.node.on("child.changed", (change) => {
      const wasHeldAlive = change.from === "alive" || change.from === "suspect";
      const isDeath = change.state === "dead" && wasHeldAlive && killedAtMs.get(change.id) !== change.atMs;
      // A parent that failed closes all links: its state is known a moment later.
      if (isDeath) this.#tree.clock.defer(() => this.#judge(process, change, started));
    });
  }

  #noteState(process: SimulatedProcess, { state, reasons }: StateChange): void {
    const isAttached = state === "SYNCHRONIZED" || (state === "DEGRADED" && !reasons.includes("uplink"));
    const sinceMs = this.#attachedSinceMs.get(process);
    if (sinceMs === undefined) {
      if (isAttached) this.#attachedSinceMs.set(process, -Infinity);
    } else if (!isAttached) this.#attachedSinceMs.set(process, Infinity);
    else if (sinceMs === Infinity) this.#attachedSinceMs.set(process, this.#tree.nowMs);
  }

  #judge(parent: SimulatedProcess, { id, epoch }: ChildChange, started: ReadonlySet<string>): void {
    const { node, path, name } = parent;
    if (!isLiving(parent) || !isAvailableState(node.state)) return;
    const isIt = (child: SimulatedProcess): boolean => child.path === `${path}.${id}` && child.node.epoch === epoch;
    const child = this.#tree.everyone().findLast(isIt);
    if (child === undefined || this.#isExplained(parent, child)) return;
    // An orphan that came too late to be adopted holds the session only until the process started in its place comes, or ends.
    if (started.has(id) && child.owner !== parent) return;
    this.#tree.journal.violated(
      "no-false-death",
      `${name} declared ${child.name} dead, which lives and could be heard`,
    );
  }

  #isExplained(parent: SimulatedProcess, child: SimulatedProcess): boolean {
    const { nowMs } = this.#tree;
    const fromMs = nowMs - this.#windowMs;
    if ((this.#attachedSinceMs.get(child) ?? Infinity) > fromMs || child.isDismissed) return true;
    if (pausedMs(child, fromMs, nowMs) >= this.#forgivenMs) return true;
    const cuts = [...this.#tree.cutOffs, ...parent.cutOffs, ...child.cutOffs];
    return cuts.some(([cutMs, healedMs]) => cutMs <= nowMs && healedMs >= fromMs);
  }
}
