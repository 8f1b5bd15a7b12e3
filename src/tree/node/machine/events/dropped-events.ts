/**
 * Reports the events that a node's machines could not deliver, in the log and as incidents: the first at once, and later
 * ones together, once a minute.
 */
import { propertyOf, textOf } from "../../../../base/mishaps.js";
import type { OperatedNode } from "../../operating/operated-node.js";

const INTERVAL_MS = 60_000;

interface Drops {
  readonly count: number;
  /** The target, type and reason of the latest. */
  readonly target: string;
  readonly type: string;
  readonly why: string;
  /** While a tree stops, its nodes often miss each other's last events, which is no reason for a warning. */
  readonly level: "info" | "warn";
}

type DroppingNode = Pick<OperatedNode, "core" | "needIncidents">;

export class DroppedEvents {
  readonly #node: DroppingNode;
  readonly #isOrderlyStop: () => boolean;
  #unlogged: Drops | null = null;
  #isQuiet = false;

  constructor(node: DroppingNode, isOrderlyStop: () => boolean) {
    this.#node = node;
    this.#isOrderlyStop = isOrderlyStop;
  }

  add(target: string, dropped: readonly { readonly event: unknown }[], why: string): void {
    const last = dropped.at(-1);
    if (last === undefined) return;
    const level = this.#isOrderlyStop() ? (this.#unlogged?.level ?? "info") : "warn";
    const count = (this.#unlogged?.count ?? 0) + dropped.length;
    this.#unlogged = { count, target, type: textOf(propertyOf(last.event, "type")), why, level };
    if (!this.#isQuiet) this.#log();
  }

  #log(): void {
    const drops = this.#unlogged;
    this.#unlogged = null;
    this.#isQuiet = drops !== null;
    if (drops === null) return;
    const { log, path, isOver } = this.#node.core;
    const { count, target, type, why, level } = drops;
    const others = count === 1 ? "" : ` (and ${count - 1} more)`;
    const fields = { event: "machine.dropped", path, target, type, count };
    const message = `dropped ${type} for ${target}${others}: ${why}`;
    if (level === "warn") log.warn(fields, message);
    else log.info(fields, message);
    if (level === "warn") this.#node.needIncidents().note("drop", path, message);
    if (!isOver) this.#node.core.wait(() => this.#log(), INTERVAL_MS);
  }
}
