/** A host with much to decide and to tell at once, and with a log that is slow or busy. */
import { expect, test } from "vitest";
import type { LogMachine } from "../../machines/state/log-machine.js";
import { elect, type Term } from "../../src/index.js";
import { codeOf } from "../../src/base/mishaps.js";
import { hosting, stores, useMachine } from "../../src/services.js";
import { World } from "../tree/node/kit.js";
import { ENGINES } from "./engines.js";
import { hostedTree } from "./kit.js";
import { slowLog } from "./slow-log.js";

interface Order {
  readonly throws?: boolean;
  readonly answerBytes?: number;
  readonly noticeBytes?: number;
  readonly wakeMs?: number;
}

/** Counts its orders, and does what they say. */
const servant: LogMachine<Order, { readonly count: number }, string> = {
  name: "servant",
  version: 1,
  decide: (tables, { request: { throws, answerBytes = 0, noticeBytes, wakeMs }, lease }) => {
    if (throws === true) throw new Error("as ordered");
    const count = Number(tables.get("counts", "") ?? 0) + 1;
    return {
      answer: { count, filler: new Uint8Array(answerBytes) },
      changes: [{ table: "counts", key: "", value: count }],
      notices: noticeBytes === undefined ? [] : [{ lease, content: String(count).padEnd(noticeBytes) }],
      alarms: wakeMs === undefined ? [] : [{ key: lease, afterMs: wakeMs }],
    };
  },
  left: () => ({}),
  rang: (_, lease) => ({ notices: [{ lease, content: "rang" }] }),
};

const upTo = (length: number): number[] => Array.from({ length }, (_, place) => place + 1);

test.for(ENGINES)("$name: what a node proposes at once takes few calls, and keeps its order", async (engine) => {
  const { world, a } = await hostedTree({ engine });
  const puts = upTo(200).map((count) => stores(a).put("x", count % 50 === 0 ? new Uint8Array(50_000) : count));
  expect((await world.settle(Promise.all(puts))).map(({ version }) => version)).toEqual(upTo(200));
  const requests = world.wire.flatMap(({ kinds }) => kinds).filter((kind) => kind === "status.request");
  expect(requests.length).toBeLessThan(20);
});

test("of proposals that travel together, one that is wrong fails alone, and the others count once", async () => {
  const { world, a } = await hostedTree({ machines: [servant] });
  const service = useMachine(a, servant);
  const outcomeOf = (order: Order) => service.propose(order).then(({ count }) => count, codeOf);
  const outcomes = Promise.all([{}, { throws: true }, {}, { wakeMs: Number.NaN }, {}].map(outcomeOf));
  expect(await world.settle(outcomes)).toEqual([1, "HANDLER_FAILED", 2, "UNSUPPORTED_PAYLOAD", 3]);
  expect(await world.settle(outcomeOf({}))).toBe(4);
});

// All notices that waited went into one call: when that was too large for a message, none ever came.
test("answers and notices that are too large for one message together all come", async () => {
  const { world, a } = await hostedTree({ machines: [servant] });
  const service = useMachine(a, servant);
  const told: number[] = [];
  service.onNotice((content) => told.push(Number(content)));
  const answers = upTo(30).map(() => service.propose({ answerBytes: 60_000, noticeBytes: 60_000 }));
  expect((await world.settle(Promise.all(answers))).map(({ count }) => count)).toEqual(upTo(30));
  await world.until(() => told.length === 30, "all notices", 1_000);
  expect(told).toEqual(upTo(30));
});

/** A root whose decisions count after 400 ms, and an alarm of 200 ms that has just begun. */
async function withAlarm(decisionsMax: number) {
  const world = new World();
  const election = elect("shop", { log: slowLog(world, () => 400), clock: world.clock, decisionsMax });
  const term = (await world.settle(election.next())).value as Term;
  const shop = world.node({ path: "shop", ...hosting(term, { machines: [servant] }) });
  await world.settle(shop.start());
  const service = useMachine(shop, servant);
  const told: string[] = [];
  service.onNotice((content) => told.push(content));
  await world.settle(service.propose({ wakeMs: 200 }));
  return { world, service, told };
}

// It rang at its old time: a barrier's next generation could break for the timeout of the one before.
test("an alarm that is set anew rings at its new time, also if the old one comes before the log's answer", async () => {
  const { world, service, told } = await withAlarm(100);
  await world.settle(service.propose({ wakeMs: 5_000 }));
  await world.run(4_900);
  expect(told).toEqual([]);
  await world.run(1_000);
  expect(told).toEqual(["rang"]);
});

// It was lost until the next host began.
test("an alarm whose time comes while the log is busy rings later", async () => {
  const { world, service, told } = await withAlarm(1);
  await world.settle(service.propose({}));
  await world.run(5_000);
  expect(told).toEqual(["rang"]);
});
