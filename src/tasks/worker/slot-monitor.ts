/** Warns once that no handler of a worker has ended for a minute while tasks of another type wait for a slot. */
import type { Timer } from "../../base/time/clock.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { RemoteBoard } from "../client/task-board.js";
import { type BusyWorker, typesWithoutSlot } from "./busy-slots.js";
import type { SlotAccount } from "./slot-account.js";

const TICK_MS = 10_000;
const MINUTE_TICKS = 60_000 / TICK_MS;
const TYPES_MAX = 5;

/** Call `started` and `ended` for each handler. */
export class SlotMonitor {
  readonly #board: RemoteBoard;
  readonly #account: SlotAccount;
  readonly #describeWorker: () => BusyWorker;
  #timer: Timer | null = null;
  #ends = 0;
  #ticksWithoutEnd = 0;
  #isDone = false;

  constructor(board: RemoteBoard, account: SlotAccount, describeWorker: () => BusyWorker) {
    this.#board = board;
    this.#account = account;
    this.#describeWorker = describeWorker;
  }

  started(): void {
    if (this.#timer === null && !this.#isDone) this.#awaitTick();
  }

  ended(): void {
    this.#ends += 1;
  }

  close(): void {
    this.#isDone = true;
    if (this.#timer !== null) this.#board.clock.clearTimeout(this.#timer);
  }

  #awaitTick(): void {
    const ends = this.#ends;
    this.#timer = this.#board.clock.setTimeout(() => {
      this.#ticksWithoutEnd = ends === this.#ends ? this.#ticksWithoutEnd + 1 : 0;
      this.#tick();
    }, TICK_MS);
  }

  #tick(): void {
    this.#timer = null;
    if (this.#account.holders.size === 0) return;
    this.#awaitTick();
    if (this.#ticksWithoutEnd > 0 && this.#ticksWithoutEnd % MINUTE_TICKS === 0) void this.#warnIfBusy();
  }

  async #warnIfBusy(): Promise<void> {
    const board = this.#board;
    const { slots } = this.#account.worker;
    const running = [...this.#account.holders].filter(({ task }) => task.isOpen);
    const freeSlots = running.reduce((free, { cost }) => free - cost, slots);
    if (running.every(({ cost }) => cost <= freeSlots)) return;
    const ends = this.#ends;
    const types = [...new Set(running.map(({ task }) => task.type))];
    const waiting = (await typesWithoutSlot(board, this.#describeWorker(), types)).slice(0, TYPES_MAX);
    if (waiting.length === 0 || ends !== this.#ends || this.#isDone) return;
    this.close();
    const holders = types.slice(0, TYPES_MAX);
    coreOf(board.node)?.log.warn(
      { event: "tasks.slotsBusy", path: board.path, slots, holders, waiting },
      `tasks of type ${waiting.join(", ")} wait for a slot at ${board.path}, where no handler of ${holders.join(", ")} has ended for a minute: to keep them from waiting, give a type slots of its own, with handler(run, { slots })`,
    );
  }
}
