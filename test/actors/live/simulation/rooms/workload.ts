/** Joins, leaves, broadcasts to, reads and watches rooms through the public API, and records what it sees. */
import type { LiveHandle, LiveKind, Room, RoomGapEvent } from "../../../../../src/app.js";
import { codeOf } from "../../../../../src/base/mishaps.js";
import type { Fleet, Member, Stage } from "../fleet.js";
import { guestKind, type GuestPort, type Say } from "./guest.js";
import { type Broadcast, type Guest, type Join, nameOf, QUEUE_MAX } from "./records.js";
import { type RoomCall, RoomRecords, type RoomWatch } from "./records.js";

const ROOMS = ["lobby", "Köln/7.a"] as const;
const ACTS = { enter: 3, join: 2, leave: 1, end: 1, crash: 1, broadcast: 5, read: 3, watch: 1 } as const;
type Act = keyof typeof ACTS;
const WEIGHTED = Object.entries(ACTS).flatMap(([act, weight]) => Array.from({ length: weight }, () => act as Act));
const BURST_EVENTS = 20;

export class RoomWorkload implements GuestPort {
  readonly records: RoomRecords = new RoomRecords();
  readonly #stage: Stage;
  readonly #fleet: Fleet;
  readonly #kind: LiveKind = guestKind(this);
  readonly #handles = new Map<Guest, LiveHandle>();
  #lastMs = 0;

  constructor(stage: Stage, fleet: Fleet) {
    this.#stage = stage;
    this.#fleet = fleet;
  }

  act(): void {
    const { dice } = this.#stage;
    const { serving } = this.#fleet;
    if (serving.length > 0) this.actIn(dice.pick(serving), dice.pick(WEIGHTED), ROOMS[dice.chance(0.75) ? 0 : 1]);
  }

  actIn(member: Member, act: Act, room: string = ROOMS[0]): void {
    this.#in(member, () => this.#perform(member, act, room));
  }

  burst(member: Member, bytes: number): void {
    const padding = "x".repeat(bytes / BURST_EVENTS);
    this.#in(member, () => this.#broadcast(member, ROOMS[0], BURST_EVENTS, padding));
  }

  readAll(): void {
    for (const member of this.#fleet.serving) for (const room of ROOMS) this.actIn(member, "read", room);
  }

  killed({ name }: Member): void {
    for (const guest of this.records.guests) if (guest.replica === name) this.#ended(guest, "killed");
  }

  booted({ backoffs }: Guest): void {
    const backoff = backoffs.at(-1);
    if (backoff !== undefined) backoff.toMs = this.#now();
  }

  received(guest: Guest, event: Say | RoomGapEvent): void {
    const broadcast = event.type === "say" ? (this.records.broadcasts[event.number] as Broadcast) : null;
    guest.received.push({ atMs: this.#now(), room: event.room, broadcast });
    this.#stage.history.note(`${nameOf(guest)} receives ${broadcast?.number ?? "a gap"} in ${event.room}`);
  }

  answer({ replica }: Guest, room: string): Say {
    const broadcast = this.#newBroadcast(replica, room, undefined);
    broadcast.resolvedMs = broadcast.calledMs;
    return { type: "say", room, number: broadcast.number };
  }

  /** Grows with each call, so that the records of one instant have an order. */
  #now(): number {
    this.#lastMs = Math.max(this.#lastMs + 1e-6, this.#stage.history.now());
    return this.#lastMs;
  }

  #in(member: Member, act: () => void): void {
    member.host.clock.setTimeout(() => member.state === "serving" && act(), 0);
  }

  #room({ app }: Member, name: string): Room {
    return app.live.of(this.#kind).room(name);
  }

  #perform(member: Member, act: Act, room: string): void {
    const { dice } = this.#stage;
    if (act === "enter") return void this.#enter(member, room);
    if (act === "broadcast") return this.#broadcast(member, room, dice.pick([1, 1, 3]));
    if (act === "read") return this.#read(member, room);
    if (act === "watch") return void this.#watch(member, room);
    // The handles of ended guests are among them.
    const recent = [...this.#handles].filter(([{ replica }]) => replica === member.name).slice(-3);
    if (recent.length === 0) return;
    const [guest, handle] = dice.pick(recent);
    if (act === "join") this.#join(member, guest, handle, room);
    else if (act === "leave") this.#leave(member, guest, handle, room);
    else if (act === "end") void handle.stop();
    else if (guest.backoffs.length === 0 && guest.endedMs === Infinity) {
      guest.backoffs.push({ fromMs: this.#now(), toMs: Infinity });
      handle.send({ type: "crash" }).catch(() => {});
      this.#broadcast(member, room, dice.pick([2, QUEUE_MAX + 2]));
    }
  }

  async #enter(member: Member, room: string): Promise<void> {
    const { dice, history } = this.#stage;
    const id = dice.pick(history.setup.ids);
    const times = { calledMs: this.#now(), wallMs: Math.floor(member.host.clock.wallNow()), endedMs: Infinity };
    const guest: Guest = { id, replica: member.name, ...times, backoffs: [], received: [] };
    this.records.guests.push(guest);
    const handle = await member.app.live.of(this.#kind).start(id, guest);
    this.#handles.set(guest, handle);
    this.#in(member, () => guest.endedMs === Infinity && this.#join(member, guest, handle, room));
    this.#ended(guest, await handle.ended);
  }

  #ended(guest: Guest, end: string): void {
    if (guest.endedMs < Infinity) return;
    guest.endedMs = this.#now();
    this.#stage.history.note(`${nameOf(guest)} has ended: ${end}`);
  }

  #join(member: Member, guest: Guest, handle: LiveHandle, room: string): void {
    const { joins } = this.records;
    // The first use of rooms in a replica is never a call that may do nothing.
    this.#read(member, room);
    const join: Join = { ...this.#newCall(member.name, room), guest, meta: joins.length, next: null };
    this.#supersede(guest, join);
    joins.push(join);
    const joined = handle.join(room, join.meta);
    void this.#track(`join ${join.meta} of ${nameOf(guest)}`, join, joined, guest);
    const readBack = (): unknown => member.state === "serving" && this.#read(member, room);
    joined.then(readBack, () => {});
  }

  #leave(member: Member, guest: Guest, handle: LiveHandle, room: string): void {
    this.#read(member, room);
    const leave = this.#newCall(member.name, room);
    this.#supersede(guest, leave);
    void this.#track(`the leave of ${nameOf(guest)}`, leave, handle.leave(room));
  }

  #supersede(guest: Guest, call: RoomCall): void {
    for (const join of this.records.joins) if (join.guest === guest && join.room === call.room) join.next ??= call;
  }

  #broadcast(member: Member, room: string, count: number, padding = ""): void {
    const { dice, history } = this.#stage;
    const someId = (): string | undefined => (dice.chance(0.4) ? dice.pick(history.setup.ids) : undefined);
    for (let left = count; left > 0; left--) {
      const broadcast = this.#newBroadcast(member.name, room, someId());
      const { number, except } = broadcast;
      const event: Say = { type: "say", room, number, asks: someId(), padding };
      void this.#track(`broadcast ${number}`, broadcast, this.#room(member, room).broadcast(event, { except }));
    }
  }

  #read(member: Member, room: string): void {
    const call = this.#newCall(member.name, room);
    const read = async (): Promise<void> => {
      const members = await this.#room(member, room).members();
      this.records.readings.push({ ...call, resolvedMs: this.#now(), members });
    };
    void this.#track("a reading", call, read());
  }

  async #watch(member: Member, room: string): Promise<void> {
    const { dice } = this.#stage;
    const watch: RoomWatch = { replica: member.name, room, yields: [], abortedMs: Infinity, endedMs: Infinity };
    const over = new AbortController();
    const abort = (): void => {
      watch.abortedMs = this.#now();
      over.abort();
    };
    this.#read(member, room);
    this.records.watches.push(watch);
    if (dice.chance(0.3)) member.host.clock.setTimeout(abort, 1_000 * dice.random());
    for await (const change of this.#room(member, room).watch({ signal: over.signal }))
      watch.yields.push({ ...change, atMs: this.#now() });
    watch.endedMs = this.#now();
  }

  #newCall(replica: string, room: string): RoomCall {
    return { replica, room, calledMs: this.#now(), resolvedMs: Infinity };
  }

  #newBroadcast(replica: string, room: string, except: string | undefined): Broadcast {
    const { broadcasts } = this.records;
    const broadcast = { ...this.#newCall(replica, room), number: broadcasts.length, except };
    broadcasts.push(broadcast);
    return broadcast;
  }

  /** A call may fail only with its replica, or with the guest that is `joining`. */
  async #track(what: string, call: RoomCall, result: Promise<void>, joining?: Guest): Promise<void> {
    const { history } = this.#stage;
    const name = `${what} in ${call.room}, called in ${call.replica} at ${call.calledMs.toFixed(1)} ms,`;
    const settled = { ...call };
    this.records.calls.push(settled);
    try {
      await result;
      call.resolvedMs = this.#now();
      history.note(`${name} has resolved`);
    } catch (error) {
      const isGone = codeOf(error) === "ACTOR_NOT_FOUND" && (joining?.endedMs ?? Infinity) < Infinity;
      const isServing = this.#fleet.serving.some((member) => member.name === call.replica);
      if (isServing && !isGone) history.breaks("room-calls", `${name} was rejected: ${String(error)}`);
    }
    settled.resolvedMs = this.#now();
  }
}
