/**
 * Reports handlers that hold all slots of a worker while they wait for tasks that need one of those slots.
 *
 * Tracking which handler awaits a result would slow every promise of the process. So the monitor goes by signs: no
 * handler has started or ended for a while, the node has begun a wait for a task since each handler's start, and one of
 * the awaited tasks lacks only a slot here. Stack traces then tell the waits of handlers from those of other code.
 *
 * Without such signs, it only warns once that no handler has ended for a minute while another type waits for a slot.
 * Call `started` and `ended` for each handler.
 */
import type { WorkerWish } from "../../../machines/tasks/requests.js";
import { functionsAwaiting } from "../../base/async/async-stack.js";
import type { Timer } from "../../base/time/clock.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { describeHeldSlots, type HeldSlots, remedyForHeldSlots } from "../../tree/node/core/held-slots.js";
import { type BusyWorker, typesWithoutSlot } from "./busy-slots.js";
import type { Claim } from "./claimed-task.js";
import type { Crew } from "./task-crew.js";
import type { Follower } from "../creator/task-follower.js";

interface Holder {
  readonly cost: number;
  /** How many waits for tasks the node had begun at the handler's start. */
  readonly waitsBefore: number;
}

const TICK_MS = 10_000;
const MINUTE_TICKS = 60_000 / TICK_MS;
const FIRST_CHECK_TICKS = 2;
/** A callback hides a handler from the trace. After so long, any wait for another type than the holders' counts. */
const UNTRACED_TICKS = 64;
/** How many awaited tasks one check reads. */
const SAMPLE_SIZE = 256;
const TYPES_MAX = 5;

export class SlotMonitor {
  readonly #crew: Crew;
  readonly #worker: WorkerWish;
  readonly #runnerName: string;
  readonly #describeWorker: () => BusyWorker;
  /** In the order of their starts. */
  readonly #holders = new Map<Claim, Holder>();
  readonly #loggedTypes = new Set<string>();
  #timer: Timer | null = null;
  #changes = 0;
  #ends = 0;
  #ticksWithoutEnd = 0;
  #hasWarned = false;
  #unlist: (() => void) | null = null;
  #isClosed = false;

  /** `runnerName` is the name of the function that awaits each handler. */
  constructor(crew: Crew, worker: WorkerWish, runnerName: string, describeWorker: () => BusyWorker) {
    this.#describeWorker = describeWorker;
    this.#runnerName = runnerName;
    this.#crew = crew;
    this.#worker = worker;
  }

  started(claim: Claim, cost: number): void {
    this.#holders.set(claim, { cost, waitsBefore: this.#crew.followed.added });
    this.#changed();
    if (this.#timer === null && !this.#isClosed) this.#awaitTick(0);
  }

  ended(claim: Claim): void {
    this.#holders.delete(claim);
    this.#ends += 1;
    this.#changed();
  }

  close(): void {
    this.#isClosed = true;
    this.#changed();
    if (this.#timer !== null) this.#crew.board.clock.clearTimeout(this.#timer);
  }

  #changed(): void {
    this.#changes += 1;
    this.#unlist?.();
    this.#unlist = null;
  }

  #awaitTick(quietTicks: number): void {
    const changes = this.#changes;
    const ends = this.#ends;
    this.#timer = this.#crew.board.clock.setTimeout(() => {
      this.#ticksWithoutEnd = ends === this.#ends ? this.#ticksWithoutEnd + 1 : 0;
      this.#tick(changes === this.#changes ? quietTicks + 1 : 0);
    }, TICK_MS);
  }

  /** The checks become rarer, because a handler may rightly wait for hours. */
  #tick(quietTicks: number): void {
    this.#timer = null;
    if (this.#holders.size === 0) return;
    this.#awaitTick(quietTicks);
    const isDue = Number.isInteger(Math.log2(quietTicks)) || quietTicks % UNTRACED_TICKS === 0;
    if (quietTicks >= FIRST_CHECK_TICKS && isDue) void this.#check(quietTicks);
    if (this.#ticksWithoutEnd > 0 && this.#ticksWithoutEnd % MINUTE_TICKS === 0) void this.#warnIfBusy();
  }

  async #warnIfBusy(): Promise<void> {
    const { board } = this.#crew;
    const { slots } = this.#worker;
    const running = [...this.#holders].filter(([claim]) => claim.isOpen);
    const freeSlots = running.reduce((free, [, { cost }]) => free - cost, slots);
    if (this.#hasWarned || running.every(([, { cost }]) => cost <= freeSlots)) return;
    const changes = this.#changes;
    const types = [...new Set(running.map(([{ type }]) => type))];
    const waiting = (await typesWithoutSlot(board, this.#describeWorker(), types)).slice(0, TYPES_MAX);
    if (waiting.length === 0 || changes !== this.#changes) return;
    this.#hasWarned = true;
    const holders = types.slice(0, TYPES_MAX);
    coreOf(board.node)?.log.warn(
      { event: "tasks.slotsBusy", path: board.path, slots, holders, waiting },
      `tasks of type ${waiting.join(", ")} wait for a slot at ${board.path}, where no handler of ${holders.join(", ")} has ended for a minute: to keep them from waiting, give a type slots of its own, with handler(run, { slots })`,
    );
  }

  async #check(quietTicks: number): Promise<void> {
    const changes = this.#changes;
    const running = [...this.#holders].filter(([claim]) => claim.isOpen);
    const holders = [...new Set(running.map(([{ type }]) => type))];
    const isOverdue = (type: string | null): boolean => quietTicks >= UNTRACED_TICKS && !holders.includes(type ?? "");
    const starved = await this.#starvedTypes(
      running.map(([, holder]) => holder),
      isOverdue,
    );
    if (changes !== this.#changes) return;
    const others = starved.filter((type) => !holders.includes(type));
    const awaited = others.length === 0 ? starved : others;
    this.#unlist?.();
    if (awaited.length === 0) return;
    this.#report({
      slots: this.#worker.slots,
      holders: holders.slice(0, TYPES_MAX),
      awaited: awaited.slice(0, TYPES_MAX),
    });
  }

  /** Returns the types of the tasks that these handlers may be waiting for, and that wait for one of their slots. */
  async #starvedTypes(
    holders: readonly Holder[],
    isOverdue: (type: string | null) => boolean,
  ): Promise<readonly string[]> {
    const freeSlots = holders.reduce((free, { cost }) => free - cost, this.#worker.slots);
    const waits = this.#crew.followed.awaitedAfter(holders[0]?.waitsBefore ?? Infinity);
    const mayAllWait = holders.every(
      ({ waitsBefore }, place) => (waits.at(place - holders.length)?.serial ?? 0) > waitsBefore,
    );
    if (!mayAllWait || holders.every(({ cost }) => cost <= freeSlots)) return [];
    const stride = Math.ceil(waits.length / SAMPLE_SIZE);
    const sample = waits.filter((_, place) => place % stride === 0);
    const types = await Promise.all(sample.map(({ id }) => this.#typeIfStarved(id, freeSlots)));
    const isTraced = await Promise.all(sample.map((wait) => this.#isOfHandler(wait)));
    const counted = types.filter((type, place) => isTraced[place] === true || isOverdue(type));
    if (counted.length * stride < holders.length) return [];
    return [...new Set(counted.filter((type) => type !== null))];
  }

  async #isOfHandler({ resolveWaiter }: Follower): Promise<boolean> {
    return (await functionsAwaiting(resolveWaiter)).includes(this.#runnerName);
  }

  async #typeIfStarved(id: string, freeSlots: number): Promise<string | null> {
    const { board } = this.#crew;
    const describe = (until?: AbortSignal) => board.ask<"task.described">({ type: "task.describe", id }, until);
    // An outage has its own warnings.
    const answer = await board.within({ timeoutMs: TICK_MS }, describe).catch(() => null);
    if (answer === null) return null;
    const { type, state, worker, cost, obstacle, isPaused = false } = answer.task;
    const isPrefetched =
      state === "running" &&
      worker === this.#worker.worker &&
      ![...this.#holders.keys()].some((claim) => claim.id === id);
    const isQueued = state === "waiting" && obstacle === null && !isPaused && this.#worker.types.includes(type);
    return (isQueued || isPrefetched) && cost > freeSlots ? type : null;
  }

  #report(held: HeldSlots): void {
    const core = coreOf(this.#crew.board.node);
    if (core === undefined) return;
    core.heldSlots ??= new Set();
    core.heldSlots.add(held);
    this.#unlist = () => core.heldSlots?.delete(held);
    if (held.awaited.every((type) => this.#loggedTypes.has(type))) return;
    for (const type of held.awaited) this.#loggedTypes.add(type);
    this.#hasWarned = true;
    const { log, path } = core;
    log.warn(
      { event: "tasks.slotsHeld", path, ...held },
      `${describeHeldSlots(path, held)}: ${remedyForHeldSlots(held)}`,
    );
  }
}
