/** Records each _run_, which is one start of a machine, and judges starts and documents as they happen. */
import { isDeepStrictEqual } from "node:util";
import type { Node } from "../../../src/index.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { parentPath } from "../../../src/tree/protocol/path.js";
import type { History } from "../fleet/history.js";
import { type Args, labelOf, type Stimulus } from "./machine.js";
import { type Plan, ROOT } from "./plan.js";
import type { MachineRule } from "./rules.js";

export interface Run extends Args {
  readonly id: number;
  readonly name: string;
  readonly host: SimulatedHost;
  readonly node: Node;
  /** The run that has listed this one. */
  readonly lister: Run | undefined;
  readonly send: (stimulus: Stimulus) => void;
  end: "stopped" | "crashed" | "finished" | null;
  /** Whether it has finished without a fault nearby, so that its supervisor certainly knows. */
  isFinishKnown: boolean;
  plan: Plan | undefined;
  trouble: string | null;
}

export function isRunning({ host, end }: Run): boolean {
  return host.isAlive && end === null;
}

export class Runs {
  readonly #history: History<MachineRule>;
  readonly #byId = new Map<number, Run>();
  readonly #latest = new Map<string, Run>();
  readonly #endedNodes = new WeakSet<Node>();

  constructor(history: History<MachineRule>) {
    this.#history = history;
  }

  get count(): number {
    return this.#byId.size;
  }

  get running(): Run[] {
    return [...this.#latest.values()].filter(isRunning);
  }

  get(id: number): Run {
    const run = this.#byId.get(id);
    if (run === undefined) throw new Error(`run ${id} acts before its start`);
    return run;
  }

  runningAt(path: string | null): Run | undefined {
    const run = this.#latest.get(path ?? "");
    return run !== undefined && isRunning(run) ? run : undefined;
  }

  /** The run that has finished at the path, unless its parent's machine has restarted or it was listed again. */
  finishedAt({ path, version }: Args): Run | undefined {
    const run = this.#latest.get(path);
    const isSameListing = run?.version === version && run.lister === this.#latest.get(parentPath(path) ?? "");
    return isSameListing && run.end === "finished" ? run : undefined;
  }

  /** Call it once the tree has settled on a plan, so that a child which is listed again counts as new. */
  forgetUnlisted(plan: Plan): void {
    for (const [path, run] of this.#latest) if (run.end === "finished" && !(path in plan)) this.#latest.delete(path);
  }

  started({
    id,
    path,
    version,
    host,
    node,
    send,
  }: Pick<Run, "id" | "path" | "version" | "host" | "node" | "send">): Run {
    const name = `${labelOf({ path, version })}#${id}`;
    const lister = version === 0 ? undefined : this.#latest.get(parentPath(path) ?? "");
    const identity = { id, name, path, version, host, node, lister, send };
    const run: Run = { ...identity, end: null, isFinishKnown: false, plan: undefined, trouble: null };
    this.#history.note(`${name} starts`);
    this.#judgeStart(run);
    if (this.#latest.get(path)?.node !== node) this.#observe(node);
    this.#byId.set(id, run);
    this.#latest.set(path, run);
    return run;
  }

  ended(id: number, how: NonNullable<Run["end"]>): void {
    const run = this.get(id);
    if (run.end !== null || !run.host.isAlive) return;
    run.end = how;
    this.#history.note(`${run.name} has ${how}`);
  }

  gotPlan(id: number, plan: Plan | undefined): void {
    const run = this.get(id);
    const isRepeat =
      plan !== undefined && isDeepStrictEqual(Object.entries(plan), run.plan && Object.entries(run.plan));
    if (isRepeat && run.path !== ROOT) this.#history.breaks("latest-document", `${run.name} got a plan twice`);
    run.plan = plan;
  }

  #judgeStart(run: Run): void {
    const previous = this.#latest.get(run.path);
    if (previous === undefined) return;
    const isNodeLeft = previous.node !== run.node && previous.host.isAlive && !this.#endedNodes.has(previous.node);
    if (isRunning(previous) || isNodeLeft)
      this.#history.breaks("runs-once", `${run.name} starts beside ${previous.name}`);
    if (this.finishedAt(run)?.isFinishKnown === true)
      this.#history.breaks("stays-finished", `${run.name} starts although ${previous.name} has finished`);
  }

  #observe(node: Node): void {
    const note = (event: string): void => this.#history.note(`node ${node.path} ${event}`);
    node.on("state.changed", ({ state, reasons, failure }) => note(`is ${state} ${failure ?? reasons.join()}`));
    node.on("supervision.decided", ({ id, decision, reason }) => note(`decides: ${id} ${decision} ${reason}`));
    node.on("node.ended", ({ reason }) => {
      this.#endedNodes.add(node);
      note(`has ended: ${reason}`);
    });
  }
}
