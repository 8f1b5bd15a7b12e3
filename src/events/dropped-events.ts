/**
 * Reports the events that did not reach their targets, in the log and as incidents: the first at once, and later ones
 * together, once a minute. A node that has ended keeps no timer, so it reports the rest of a burst when that is over.
 */
import { pathBelow } from "../tree/protocol/path.js";
import type { Loss, LossLog } from "../tree/protocol/post.js";
import { incidentLog, type IncidentsPort } from "../inspection/operating/incidents.js";
import type { NodeCore } from "../tree/node/core/core.js";

const INTERVAL_MS = 60_000;
const TARGETS_MAX = 6;

/** The log event of a loss that is no `machine.dropped`, with that event's own fields. */
export interface LossFields {
  readonly event: string;
  readonly [name: string]: unknown;
}

interface Drops {
  /** The line names its sender, target, type and reason. */
  readonly latest: Loss;
  readonly fields: LossFields | undefined;
  readonly count: number;
  /** The first few that have lost events. */
  readonly targets: readonly string[];
  /** Of those, the events that may have arrived. */
  readonly unknownCount: number;
  readonly isLowerBound: boolean;
  readonly level: "info" | "warn";
}

/** With only a core, losses go only to the log. */
type DroppingNode = IncidentsPort | { readonly core: NodeCore };

export class DroppedEvents implements LossLog {
  readonly #node: DroppingNode;
  readonly #isExpected: (loss: Loss) => boolean;
  #unlogged: Drops | null = null;
  #isQuiet = false;

  /** A loss that `isExpected` is no reason for a warning. */
  constructor(node: DroppingNode, isExpected: (loss: Loss) => boolean) {
    this.#node = node;
    this.#isExpected = isExpected;
  }

  get isOpen(): boolean {
    return !this.#node.core.isOver;
  }

  note(loss: Loss, fields?: LossFields): void {
    const former = this.#unlogged;
    const level = this.#isExpected(loss) ? (former?.level ?? "info") : "warn";
    // A warning must show a loss that is the reason for it, and as much of it as is known.
    const isWeaker = former !== null && (loss.count === 0 || (level === "warn" && this.#isExpected(loss)));
    const targets = former?.targets ?? [];
    const isNamed = targets.length >= TARGETS_MAX || targets.includes(loss.target) || loss.count === 0;
    this.#unlogged = {
      targets: isNamed ? targets : [...targets, loss.target],
      latest: isWeaker ? former.latest : loss,
      fields: isWeaker ? former.fields : fields,
      count: (former?.count ?? 0) + loss.count,
      unknownCount: (former?.unknownCount ?? 0) + (loss.isUnknown === true ? loss.count : 0),
      isLowerBound: former?.isLowerBound === true || loss.isLowerBound === true,
      level,
    };
    if (!this.#isQuiet) this.#log();
  }

  #log(): void {
    const drops = this.#unlogged;
    const { core } = this.#node;
    const { log, path } = core;
    this.#unlogged = null;
    this.#isQuiet = drops !== null;
    if (drops === null) return;
    const { count, unknownCount, isLowerBound, level } = drops;
    const { sender = path, target, type } = drops.latest;
    const doubts = { ...(unknownCount > 0 && { unknownCount }), ...(isLowerBound && { isLowerBound }) };
    const own = drops.fields ?? { target, type };
    const fields = { event: "machine.dropped", path, ...own, count, ...doubts };
    const message = messageOf(drops, path);
    if (level === "warn") log.warn(fields, message);
    else log.info(fields, message);
    if (level === "warn") noteDrop(this.#node, sender, message);
    if (core.isOver) this.#logAfterBurst(core.now() + INTERVAL_MS);
    else core.wait(() => this.#log(), INTERVAL_MS);
  }

  /** Logs after the first event-loop iteration that has brought no further loss, or at `latestAtMs`. */
  #logAfterBurst(latestAtMs: number): void {
    const { core } = this.#node;
    const seen = this.#unlogged;
    core.options.clock.defer(() => {
      if (this.#unlogged === seen || core.now() >= latestAtMs) this.#log();
      else this.#logAfterBurst(latestAtMs);
    });
  }
}

function messageOf({ latest, count, targets, unknownCount, isLowerBound }: Drops, path: string): string {
  const { sender = path, target, type, why } = latest;
  if (count === 0) return `events on their way through ${target} may be lost, and their number is not known: ${why}`;
  const what = `${type || "an event"}${sender === path || sender.includes("/") ? "" : ` of ${sender}`}`;
  const further = targets.filter((each) => each !== target);
  const also =
    further.length === 0 ? "" : `, also for ${further.join(", ")}${targets.length < TARGETS_MAX ? "" : ", …"}`;
  const others = count === 1 ? "" : ` (and ${count - 1} more${also})`;
  const unknown = count === 1 ? "it" : unknownCount === count ? "they" : `${unknownCount} of them`;
  const doubt = unknownCount === 0 ? "" : `; ${unknown} may have arrived`;
  const rest = isLowerBound ? "; an unknown number of further events may be lost" : "";
  return `dropped ${what} for ${target}${others}: ${why}${doubt}${rest}`;
}

/** The incident is filed under the sending node. For an actor, that is its host, and the text names the actor. */
function noteDrop(node: DroppingNode, sender: string, message: string): void {
  const { path } = node.core;
  const isActor = sender.includes("/");
  const isBelow = !isActor && pathBelow(path, sender) !== null;
  if ("uplink" in node)
    incidentLog.need(node).note("drop", isBelow ? sender : path, isActor ? `${sender} ${message}` : message);
}
