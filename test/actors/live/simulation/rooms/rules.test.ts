/** Each excuse of the rules of rooms has a made-up history that it excuses, and one that it must not. */
import { expect, it } from "vitest";
import { type Fault, History, type Invariant } from "../history.js";
import { type Broadcast, type Guest, type Join, QUEUE_MAX, type RoomCall, RoomRecords } from "./records.js";
import { checkRooms } from "./rules.js";

const room = "lobby";

/** `r1` and `r2` use rooms from the start, and Ada joins in `r1` at 100 ms. A fault's effects last five more seconds. */
class Story {
  readonly #history = new History(
    { failoverMs: 3_000, restart: "transient", ids: [], hasDurable: false },
    () => 60_000,
  );
  readonly #records = new RoomRecords();
  readonly #ada: Guest;

  constructor() {
    this.call("r1", 0, 0).call("r2", 0, 0).join("r1", 100);
    this.#ada = this.#records.guests[0] as Guest;
  }

  call(replica: string, calledMs: number, resolvedMs: number): this {
    this.#records.calls.push({ replica, room, calledMs, resolvedMs });
    return this;
  }

  join(replica: string, calledMs: number, wallMs = calledMs): this {
    const { guests, joins } = this.#records;
    const guest: Guest = { id: "ada", replica, calledMs, wallMs, endedMs: Infinity, backoffs: [], received: [] };
    guests.push(guest);
    joins.push({ ...instant(replica, calledMs), guest, meta: joins.length, next: null });
    return this;
  }

  leave(atMs: number): this {
    (this.#records.joins[0] as Join).next = instant("r1", atMs);
    return this;
  }

  fault(kind: Fault["kind"], replica: string, fromMs: number, toMs = fromMs): this {
    this.#history.faults.push({
      kind,
      replicas: replica === "" ? [] : [replica],
      fromMs,
      toMs,
      hitsRoot: replica === "root",
    });
    return this;
  }

  backoff(fromMs: number, toMs: number): this {
    this.#ada.backoffs.push({ fromMs, toMs });
    return this;
  }

  /** From `r2`. */
  broadcast(atMs: number, arrivedMs?: number, count = 1): this {
    const { broadcasts } = this.#records;
    for (let left = count; left > 0; left--) {
      const broadcast: Broadcast = { ...instant("r2", atMs), number: broadcasts.length, except: undefined };
      broadcasts.push(broadcast);
      if (arrivedMs !== undefined) this.#ada.received.push({ atMs: arrivedMs, room, broadcast });
    }
    return this;
  }

  gap(atMs: number): this {
    this.#ada.received.push({ atMs, room, broadcast: null });
    return this;
  }

  read(replica: string, atMs: number, ...metas: number[]): this {
    this.#records.readings.push({ ...instant(replica, atMs), members: metas.map((meta) => ({ id: "ada", meta })) });
    return this;
  }

  broken(): string[] {
    checkRooms(this.#history, this.#records);
    return this.#history.broken.map(({ invariant }) => invariant);
  }
}

function instant(replica: string, atMs: number): RoomCall {
  return { replica, room, calledMs: atMs, resolvedMs: atMs };
}

const calm = (): Story => new Story();
const cutOff = (replica = "r2"): Story => new Story().fault("isolate", replica, 5_000, 9_000);

const PAIRS: readonly (readonly [excuse: string, Invariant, story: (isBroken: boolean) => Story])[] = [
  ["a broadcast before the join", "room-reach", (isBroken) => calm().broadcast(isBroken ? 101 : 99)],
  [
    "a leave soon after a broadcast",
    "room-reach",
    (isBroken) =>
      calm()
        .broadcast(200)
        .leave(isBroken ? 1_300 : 300),
  ],
  [
    "a gap after the loss",
    "room-reach",
    (isBroken) =>
      cutOff()
        .broadcast(7_000)
        .gap(isBroken ? 6_000 : 8_000),
  ],
  [
    "a gap before the next broadcast",
    "room-reach",
    (isBroken) =>
      cutOff()
        .broadcast(7_000)
        .broadcast(9_500, 9_600)
        .gap(isBroken ? 9_700 : 9_550),
  ],
  [
    "a sender that died out of reach",
    "room-reach",
    (isBroken) =>
      cutOff()
        .fault("kill", "r2", 9_000)
        .broadcast(isBroken ? 4_999 : 7_000),
  ],
  [
    "the end of the sender itself",
    "room-reach",
    (isBroken) =>
      cutOff()
        .fault("kill", isBroken ? "r3" : "r2", 9_000)
        .broadcast(7_000),
  ],
  [
    "a delay by the network",
    "room-reach",
    (isBroken) =>
      calm()
        .fault(isBroken ? "kill" : "hold", "r3", 5_000)
        .broadcast(5_100, 7_000),
  ],
  [
    "a new feed without a root",
    "room-reach",
    (isBroken) =>
      calm()
        .fault("kill", "root", isBroken ? 350 : 250)
        .broadcast(400, 2_000),
  ],
  [
    "the time for which a burst was interrupted",
    "room-reach",
    (isBroken) =>
      calm()
        .fault("burst", "", 5_000, 15_000)
        .fault("hold", "r2", 6_000, 9_000)
        .broadcast(5_000, isBroken ? 24_200 : 23_900),
  ],
  [
    "a delay by a burst",
    "room-reach",
    (isBroken) =>
      calm()
        .fault("burst", "", 5_000, 7_000)
        .broadcast(5_000, isBroken ? 14_000 : 8_000),
  ],
  [
    "a delay by a restart",
    "room-reach",
    (isBroken) =>
      calm()
        .backoff(200, 2_000)
        .broadcast(300, isBroken ? 2_100 : 2_000),
  ],
  [
    "a broadcast queued before a leave",
    "room-members",
    (isBroken) =>
      calm()
        .backoff(200, 500)
        .broadcast(300, 500)
        .leave(isBroken ? 150 : 400),
  ],
  [
    "a gap for a kill",
    "room-gap",
    (isBroken) =>
      calm()
        .fault(isBroken ? "stop" : "kill", "r2", 5_000, 5_050)
        .gap(5_040),
  ],
  [
    "a gap for a full queue",
    "room-gap",
    (isBroken) =>
      calm()
        .backoff(200, 500)
        .broadcast(300, 500, QUEUE_MAX - Number(isBroken))
        .gap(500.001),
  ],
  ["no gap for a replica without rooms", "room-gap", (isBroken) => calm().fault("kill", isBroken ? "r2" : "r3", 5_000)],
  ["a join in another replica", "room-presence", (isBroken) => calm().read(isBroken ? "r1" : "r2", 101)],
  ["a recent join", "room-presence", (isBroken) => calm().read("r2", isBroken ? 1_200 : 1_000)],
  [
    "a recent leave",
    "room-presence",
    (isBroken) =>
      calm()
        .leave(200)
        .read("r2", isBroken ? 1_300 : 1_100, 0),
  ],
  [
    "a leave during a fault",
    "room-presence",
    (isBroken) =>
      cutOff()
        .leave(6_000)
        .read("r2", isBroken ? 16_000 : 10_000, 0),
  ],
  ["a member that is cut off", "room-presence", (isBroken) => cutOff(isBroken ? "r2" : "r1").read("r2", 8_500)],
  [
    "a join in an outage",
    "room-presence",
    (isBroken) =>
      calm()
        .fault("outage", "", isBroken ? 2_000 : 50, 9_000)
        .read("r2", 8_000),
  ],
  [
    "a start that is newer by its clock",
    "room-presence",
    (isBroken) =>
      calm()
        .join("r2", 50, isBroken ? 50 : 5_050)
        .read("r1", 110, 1),
  ],
  ["the wait of a first call", "room-calls", (isBroken) => calm().call(isBroken ? "r2" : "r3", 200, 300)],
  ["a wait of three seconds", "room-calls", (isBroken) => calm().call("r3", 200, isBroken ? 3_300 : 3_200)],
  [
    "the wait of a frozen replica",
    "room-calls",
    (isBroken) =>
      calm()
        .fault(isBroken ? "hold" : "pause", "r3", 300, 5_000)
        .call("r3", 200, 5_000),
  ],
];

it.each(PAIRS)("excuses %s, and otherwise reports %s", (_, invariant, story) => {
  expect(story(false).broken()).toEqual([]);
  expect(story(true).broken()).toEqual([invariant]);
});
