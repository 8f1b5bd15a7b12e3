/** What one user asks for, or gets wrong, must not keep a host from serving others. */
import { expect, test, vi } from "vitest";
import { elect, type Log, type Term } from "../../src/index.js";
import { barriers, hosting, locks, stores } from "../../src/services.js";
import { hostContractAt } from "../../src/coordination/host/host-contract.js";
import { World } from "../tree/node/kit.js";
import { collectUncaught } from "../support/uncaught.js";
import { type Engine, ENGINES } from "./engines.js";
import { hostedTree, untilWaiting } from "./kit.js";
import { slowLog } from "./slow-log.js";

const NAMES = Array.from({ length: 40 }, (_, place) => String(place).padEnd(200, "x"));

function withSmallRecords(engine: Engine): Engine {
  const small = (log: Log): Log => ({ ...log, open: log.open.bind(log), recordBytesMax: 4_096 });
  return { name: engine.name, open: (world) => engine.open(world).then(small) };
}

// The end of its lease was refused as too large, and its locks were held for ever.
test.for(ENGINES)("$name: who dies with more locks than a record can name loses all of them", async (engine) => {
  const { world, log, shop, a, b } = await hostedTree({ engine: withSmallRecords(engine) });
  await world.settle(Promise.all(NAMES.map((name) => locks(a).acquire(name))));
  world.kill(a);
  await world.run(12_000);
  expect(await world.settle(locks(b).list())).toEqual([]);
  await world.end(shop);
  const next = world.node({ path: "shop", ...hosting(log) });
  await world.settle(next.start());
  expect(await world.settle(locks(next).list())).toEqual([]);
});

test("a barrier with more participants than a record can name is released, and removed", async () => {
  const { world, a } = await hostedTree({ engine: withSmallRecords(ENGINES[0] as Engine) });
  const barrier = await world.settle(barriers(a).open("x", { participants: NAMES.length }));
  await world.settle(Promise.all(NAMES.map((participant) => barrier.arrive({ participant }))));
  await world.settle(barrier.remove());
  expect(await world.failure(barrier.describe())).toMatchObject({ reason: "UNKNOWN_BARRIER" });
});

// No lease of the whole tree ended any more.
test("a user's machine that throws at the end of a lease keeps no lock from others", async () => {
  const broken = { name: "broken", version: 1, decide: () => ({ answer: 1 }), rang: () => ({}) };
  const { world, a, b } = await hostedTree({ machines: [{ ...broken, left: () => expect.fail("a bug") }] });
  await world.settle(locks(a).acquire("x"));
  world.kill(a);
  const warned = await collectUncaught(async () => void (await world.settle(locks(b).acquire("x"), 12_000)));
  expect(warned).toMatchObject([{ message: "a bug" }]);
});

// The push was tried for ever, and all notices to that node with it.
test("a value that is nested too deeply for a push reaches its watcher, and holds up no grant", async () => {
  const { world, a, b } = await hostedTree();
  const held = await world.settle(locks(b).acquire("x"));
  const [change, grant] = [stores(a).watch("").next(), locks(a).acquire("x")];
  await untilWaiting(world, b, "x", 1);
  let deepest = JSON.parse("[".repeat(150) + "]".repeat(150)) as unknown[];
  const isRefused = () =>
    stores(b)
      .put("k", deepest)
      .then(
        () => false,
        () => true,
      );
  while (await world.settle(isRefused())) deepest = deepest[0] as unknown[];
  await world.settle(Promise.all([held.release(), grant]), 1_000);
  expect((await world.settle(change)).value).toMatchObject({ value: deepest });
});

// Both were put into one answer, which could not be sent.
test("a watch catches up over an almost full page and a transaction that almost fills a message", async () => {
  const { world, a } = await hostedTree();
  const value = new Uint8Array(62_000);
  for (const count of [4, 16]) {
    const success = NAMES.slice(0, count).map((key) => ({ type: "put", key, value }) as const);
    await world.settle(stores(a).transaction({ success }));
  }
  const changes = stores(a).watch("", { after: 0 });
  const all = await world.settle(Promise.all(Array.from({ length: 20 }, () => changes.next())));
  expect(all.at(-1)?.value).toMatchObject({ key: NAMES[15] });
});

// It looked at its leases every millisecond.
test("a host that is cut off from its log rests", async () => {
  const world = new World();
  let answerMs = 1;
  const log = { ...slowLog(world, () => answerMs), silenceMs: 3_000 };
  const term = (await world.settle(elect("shop", { log, clock: world.clock }).next())).value as Term;
  const shop = world.node({ path: "shop", ...hosting(term) });
  await world.settle(shop.start());
  await world.settle(locks(shop).acquire("x"));
  answerMs = 60_000;
  const looks = vi.spyOn(term, "isSure", "get");
  await world.run(6_000);
  expect(looks.mock.calls.length).toBeLessThan(100);
});

// Its lock went to the next one, while it was still sure to hold it.
test.for(["before", "after"])(
  "a node that names another's boot id %s that one has a lease does it no harm",
  async (when) => {
    const { world, a, b } = await hostedTree();
    const pose = () => world.settle(b.request(hostContractAt("shop").open, { boot: a.boot, attempt: 9, wantedMs: 0 }));
    if (when === "before") await pose();
    await world.settle(locks(a).acquire("x"), 1_000);
    if (when === "after") await pose();
    expect(await world.failure(locks(b).acquire("x", { timeoutMs: 1_000 }))).toMatchObject({ code: "WAIT_TIMED_OUT" });
  },
);
