/** Tells the database what only the root knows and SQL needs: the limit for inputs, the retention, and which lanes are limited. */
import type { Clock } from "../../base/time/clock.js";
import type { MachineCalls } from "./machine-calls.js";
import type { BacklogTable, QueueStatus } from "./table.js";

/** Between two looks at all lanes. A new limit does not wait for it, because the old one would reject valid inputs. */
const INTERVAL_MS = 750;
const LIMITS = ["valueBytesMax", "deadMs", "endedMs"] as const;

export class StatusPublisher {
  readonly #clock: Clock;
  readonly #machine: MachineCalls;
  readonly #table: BacklogTable;
  #published: QueueStatus | null = null;
  #nextMs = 0;

  constructor(clock: Clock, machine: MachineCalls, table: BacklogTable) {
    this.#clock = clock;
    this.#machine = machine;
    this.#table = table;
  }

  /** Call it in each round. It writes only what has changed. */
  async update(): Promise<void> {
    if (this.#table.publish === undefined) return;
    const valueBytesMax = this.#machine.peek({ type: "backlog.valueBytesMax" });
    const { dead, other } = this.#machine.peek({ type: "backlog.retention" });
    const limits = { valueBytesMax, deadMs: dead.keepMs, endedMs: other.keepMs };
    const isSameLimit = LIMITS.every((name) => limits[name] === this.#published?.[name]);
    if (isSameLimit && this.#clock.now() < this.#nextMs) return;
    this.#nextMs = this.#clock.now() + INTERVAL_MS;
    const limitedLanes = this.#machine.peek({ type: "backlog.limitedLanes" });
    if (isSameLimit && limitedLanes.join() === this.#published?.limitedLanes.join()) return;
    const status = { ...limits, limitedLanes };
    this.#published = null;
    await this.#table.publish(status);
    this.#published = status;
  }
}
