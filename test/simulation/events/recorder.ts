/** Writes the truth of a run, and a journal for the reader of a failure. */
import type { Clock, Logger, Node } from "../../../src/index.js";
import { DESK, describePlan, type Plan, SINGLETON } from "./plan.js";
import { type DropFields, isAtOrBelow, type Life, parentOf, type Truth } from "./truth.js";

export class Recorder {
  readonly truth: Truth;
  readonly journal: string[];
  readonly #clock: Clock;
  readonly #lives = new Map<Node, Life>();

  constructor(plan: Plan, clock: Clock) {
    const { commandTimeoutMs, places } = plan;
    this.truth = { commandTimeoutMs, places, lives: [], sent: [], applications: [], disturbances: [], lines: [] };
    this.journal = describePlan(plan);
    this.#clock = clock;
  }

  note(text: string): void {
    this.journal.push(`${this.#clock.now().toFixed(1)} ${text}`);
  }

  /** Returns the node's life, and begins to record it at the first call. */
  lifeOf(node: Node, process: string): Life {
    const known = this.#lives.get(node);
    if (known !== undefined) return known;
    const { path } = node;
    const times = { readyMs: Infinity, leavingMs: Infinity, endMs: Infinity };
    const life: Life = { place: placeOf(path), path, process, ...times, end: null };
    this.#lives.set(node, life);
    this.truth.lives.push(life);
    this.#stateChanged(life, node.state);
    node.on("state.changed", ({ state }) => this.#stateChanged(life, state));
    void node.ended.then((reason) => this.#ended(life, isOrderly(life, reason) ? "stopped" : "deposed", reason));
    return life;
  }

  killed(process: string): void {
    for (const life of this.truth.lives) if (life.process === process) this.#ended(life, "killed", "killed");
  }

  sends(sender: Life, target: string): number {
    const id = this.truth.sent.length;
    this.truth.sent.push({ id, sender, target, atMs: this.#clock.now() });
    return id;
  }

  applied(receiver: Life, id: number): void {
    this.truth.applications.push({ id, receiver, atMs: this.#clock.now() });
  }

  /** Promise reactions of a killed process may still run in the simulator. What they log does not count. */
  loggerOf(process: string, isAlive: () => boolean): Logger {
    const at =
      (level: string) =>
      (fields: DropFields & { readonly event?: string }, text: string): void => {
        if (!isAlive()) return;
        if (fields.event === "node.stopping") this.#stopping(process, fields.path ?? "");
        if (fields.event !== "machine.dropped") return;
        this.truth.lines.push({ ...fields, level, text, process, atMs: this.#clock.now() });
        this.note(`${level} ${JSON.stringify(fields)} ${text}`);
      };
    return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
  }

  #stateChanged(life: Life, state: Node["state"]): void {
    if (state === "FAILED") this.note(`${life.path} has failed`);
    if (life.readyMs < Infinity || (state !== "SYNCHRONIZED" && state !== "DEGRADED")) return;
    life.readyMs = this.#clock.now();
    this.note(`${life.path} is ready`);
  }

  #stopping(process: string, path: string): void {
    for (const life of this.truth.lives) {
      if (life.process !== process || !isAtOrBelow(life.path, path)) continue;
      life.leavingMs = Math.min(life.leavingMs, this.#clock.now());
    }
  }

  #ended(life: Life, end: Life["end"], reason: string): void {
    if (life.end !== null) return;
    life.end = end;
    life.endMs = this.#clock.now();
    life.leavingMs = Math.min(life.leavingMs, life.endMs);
    this.note(`${life.path} has ended: ${reason}`);
  }
}

/** A supervisor asks its child to shut down, and calls `stop` only to kill it. */
function isOrderly({ place }: Life, reason: string): boolean {
  return reason === "shutdown" || (reason === "stopped" && place !== SINGLETON);
}

function placeOf(path: string): string {
  if (path.endsWith(".feed")) return SINGLETON;
  if (path.endsWith(".desk")) return DESK;
  return parentOf(path).endsWith(".pool") ? parentOf(path) : path;
}
