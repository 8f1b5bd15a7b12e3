/** Workers from their registration to their end, and the board's options. */
import { expect, test } from "vitest";
import { hosting, type RunningTask, tasks } from "../../src/services.js";
import { gate } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

const echo = ({ input }: RunningTask): unknown => input;
const untilAborted = ({ signal }: RunningTask): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));

test.for(ENGINES)(
  "$name: a worker registers, gains a capability, owns a task, is counted, and unregisters",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const [board, told, done] = [tasks(b), gate(), gate<string>()];
    const review = ({ progress }: RunningTask) =>
      progress({ files: 3 })
        .then(told.open)
        .then(() => done.opened);
    const worker = await world.settle(tasks(a).work({ review }, { id: "finance", metadata: { perHour: 15 } }));
    const { id, obstacle, result } = await world.settle(board.create({ type: "review", needs: ["code:python"] }));
    expect([obstacle, await world.settle(board.owner(id))]).toEqual([expect.stringContaining("has code:python"), null]);
    await world.settle(worker.update({ capabilities: ["code:python"] }));
    await world.settle(told.opened);
    expect(await world.settle(board.owner(id))).toBe("finance");
    expect(await world.settle(board.explain(id))).toMatchObject({ progress: { files: 3 }, by: "shop.b" });
    expect(await world.settle(board.workers())).toMatchObject([{ health: "full", metadata: { perHour: 15 } }]);
    done.open("approved");
    expect(await world.settle(Promise.all([result, tasks(shop).result(id)]))).toEqual(["approved", "approved"]);
    await world.run(1_000);
    const stats = await world.settle(board.worker("finance"));
    expect(stats).toMatchObject({ completed: 1, failed: 0, health: "ready", path: "shop.a" });
    expect(stats?.uptimeMs).toBeGreaterThanOrEqual(1_000);
    await world.settle(worker.close());
    expect(await world.settle(board.worker("finance"))).toBeNull();
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)("$name: maxWorkers, pushTimeoutMs and claimTimeoutMs hold", async (engine) => {
  const { world, shop, a, b } = await hostedTree({
    engine,
    tasks: { maxWorkers: 2, pushTimeoutMs: 300, claimTimeoutMs: 200 },
  });
  await world.settle(tasks(a).work({ wait: untilAborted }));
  const puller = await world.settle(tasks(b).work({}, { types: ["pull"] }));
  expect(await world.failure(tasks(shop).work({ echo }))).toMatchObject({ reason: "TOO_MANY_WORKERS" });
  await world.settle(tasks(b).push("shop.a", { type: "wait" }));
  const { result } = await world.settle(tasks(b).push("shop.a", { type: "wait" }));
  expect(String(await world.failure(result))).toContain("is expired: it waited for 300 ms: shop.a is busy");
  const { id } = await world.settle(tasks(b).create({ type: "pull" }));
  world.processOf(shop).stop();
  expect(await world.failure(puller.claim(id), 250)).toMatchObject({ code: "WAIT_TIMED_OUT" });
  world.processOf(shop).continue();
  // The claim that came too late is given back.
  const task = await world.settle(puller.next());
  await world.settle(task.fail(new Error("no numpy")));
  const again = await world.settle(puller.next());
  expect(again).toMatchObject({ id, attempt: 2 });
  await world.settle(again.complete());
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: hundreds of calls at once keep their order, their own refusals and their large values",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const inputs = Array.from({ length: 600 }, (_, place) => ({
      place,
      text: "x".repeat(place % 20 === 0 ? 60_000 : 900),
    }));
    const refused = tasks(b)
      .create({ type: "echo", input: "x".repeat(70_000) })
      .catch((error: unknown) => error);
    const created = await world.settle(Promise.all(inputs.map((input) => tasks(b).create({ type: "echo", input }))));
    expect(await refused).toMatchObject({ reason: "TOO_LARGE" });
    const listed = await world.settle(tasks(a).list({ state: "waiting", limit: 1_000 }));
    expect(listed.map(({ id }) => id)).toEqual(created.map(({ id }) => id));
    await world.settle(tasks(a).work({ echo }, { slots: 600 }));
    expect(await world.settle(Promise.all(created.map(({ result }) => result)))).toEqual(inputs);
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a delay began anew with each host, so that daily deploys put a task off for ever",
  async (engine) => {
    const { world, log, shop, a, b } = await hostedTree({ engine });
    await world.settle(tasks(a).work({ when: () => world.nowMs }));
    const createdMs = world.nowMs;
    const { result } = await world.settle(tasks(b).create<number>({ type: "when", delayMs: 20_000 }));
    await world.run(10_000);
    await world.end(shop);
    const next = world.node({ path: "shop", ...hosting(log) });
    await world.settle(next.start());
    expect((await world.settle(result)) - createdMs).toBeCloseTo(20_000, -3);
    await world.end(a, b);
    await world.end(next);
  },
);

test("a deploy gave the new process what the old one still ran", async () => {
  const { world, shop, a, b } = await hostedTree();
  const [begun, done] = [gate(), gate<string>()];
  await world.settle(tasks(a).work({ who: () => Promise.resolve(begun.open()).then(() => done.opened) }));
  const first = await world.settle(tasks(b).create({ type: "who" }));
  await world.settle(begun.opened);
  const newer = world.node({ path: "shop.a" });
  await world.up(newer);
  await world.settle(tasks(newer).work({ who: () => "new" }));
  const second = await world.settle(tasks(b).create({ type: "who" }));
  expect(await world.settle(second.result)).toBe("new");
  done.open("old");
  expect(await world.settle(first.result)).toBe("old");
  await world.settle(a.ended);
  expect(await world.settle(tasks(b).worker("shop.a"))).toMatchObject({ used: 0, completed: 1 });
  await world.end(newer, b);
  await world.end(shop);
});

test("a node that stops gives its task back, at no cost", async () => {
  const { world, shop, a, b } = await hostedTree();
  const worker = await world.settle(tasks(a).work({ wait: untilAborted }));
  const { id } = await world.settle(tasks(b).create({ type: "wait" }));
  await world.until(() => worker.running === 1);
  await world.end(a);
  expect(await world.settle(tasks(b).explain(id))).toMatchObject({ state: "waiting", attempts: 0, interruptions: 0 });
  await world.end(b);
  await world.end(shop);
});

test("a running handler finishes when its node stops", async () => {
  const { world, a, b } = await hostedTree();
  const job = ({ signal }: { readonly signal: AbortSignal }) =>
    new Promise((resolve) => world.clock.setTimeout(() => resolve(signal.aborted), 1_000));
  const worker = await world.settle(tasks(a).work({ job }));
  const { result } = await world.settle(tasks(b).create({ type: "job" }));
  await world.until(() => worker.running === 1);
  await world.settle(a.stop());
  expect(await world.settle(result)).toBe(false);
});

test("values arrive as they were at the call, also at a worker in the root, which stops without delay", async () => {
  const { world, shop, a, b } = await hostedTree();
  const worker = await world.settle(tasks(shop).work({ echo, wait: untilAborted }, { finishOnStop: false }));
  const values = [undefined, null, false, 0, "", "größe", 5n, new Date(5), new Uint8Array([1, 2]), { list: [1] }];
  const changed = { count: 1 };
  const results = [...values, changed].map(async (input) => (await tasks(b).create({ type: "echo", input })).result);
  changed.count = 2;
  expect(await world.settle(Promise.all(results))).toStrictEqual([...values, { count: 1 }]);
  await world.settle(tasks(b).create({ type: "wait" }));
  await world.end(a, b);
  expect(worker.running).toBe(1);
  await world.settle(shop.stop(), 400);
});

test("a node's second worker replaced its first without a word", async () => {
  const { world, shop, a, b } = await hostedTree();
  const [first] = await world.settle(Promise.all([tasks(a).work({ one: echo }), tasks(a).work({ two: echo })]));
  await world.settle(tasks(a).work({ three: echo }, { id: "shop.a" }));
  await world.settle(first.close());
  expect(await world.settle(tasks(b).workers())).toMatchObject([
    { id: "shop.a", types: ["three"] },
    { id: "shop.a#2", types: ["two"] },
  ]);
  await world.end(a, b);
  await world.end(shop);
});

test("next() waited for ever when its worker or its node had ended", async () => {
  const { world, shop, a, b } = await hostedTree();
  const pull = () => world.settle(tasks(a).work({}, { types: ["toString"] }));
  const [one, other] = [await pull(), await pull()];
  expect(await world.failure(one.next({ timeoutMs: 50 }))).toMatchObject({ code: "WAIT_TIMED_OUT" });
  const errors = Promise.all([one, other].map((worker) => worker.next().catch((error: unknown) => error)));
  await world.settle(one.close());
  await world.end(a);
  expect(await world.settle(errors)).toMatchObject([{ code: "WRONG_STATE" }, { code: "NODE_ENDED" }]);
  await world.end(b);
  await world.end(shop);
});

test("results that came while their creator stood still were too much for one message", async () => {
  const { world, shop, a, b } = await hostedTree();
  const created = await world.settle(
    Promise.all(Array.from({ length: 1_500 }, () => tasks(b).create({ type: "long" }))),
  );
  world.processOf(b).stop();
  await world.settle(tasks(a).work({ long: () => "x".repeat(1_000) }, { slots: 50 }));
  await world.run(500);
  world.processOf(b).continue();
  expect(await world.settle(Promise.all(created.map(({ result }) => result)), 2_000)).toHaveLength(1_500);
  await world.end(a, b);
  await world.end(shop);
});

test("a batch that is too large for the server's messages is sent in halves", async () => {
  const { world, shop, a, b } = await hostedTree();
  const narrow = world.node({ path: "shop.c", process: world.process({ maxPayloadBytes: 16_384 }) });
  await world.up(narrow);
  const create = (length: number) => tasks(narrow).create({ type: "any", input: "x".repeat(length) });
  const outcomes = await world.settle(Promise.allSettled([9_000, 9_000, 20_000, 9_000].map(create)));
  expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected", "fulfilled"]);
  await world.end(narrow, a, b);
  await world.end(shop);
});

test("a worker that prefetches holds more than it runs, and never begins what was cancelled meanwhile", async () => {
  const [{ world, a, b }, done, begun] = [await hostedTree(), gate(), [] as string[]];
  const job = ({ id }: RunningTask) => (begun.push(id), done.opened);
  await world.settle(tasks(a).work({ job }, { slots: 2, prefetch: 2 }));
  const wishes = [{ id: "wide", cost: 2 }, { id: "cancelled" }, { id: "next" }, { id: "last" }];
  await world.settle(Promise.all(wishes.map((wish) => tasks(b).create({ type: "job", ...wish }))));
  expect(await world.settle(Promise.all([tasks(b).owner("next"), tasks(b).owner("last")]))).toEqual(["shop.a", null]);
  await world.settle(tasks(b).cancel("cancelled"));
  await world.run(10);
  expect(begun).toEqual(["wide"]);
  done.open();
  await world.settle(tasks(b).result("last"));
  expect(begun).toEqual(["wide", "next", "last"]);
});

test.for(["shop", "a"] as const)("a notice for %s, which was stopping, held up the root's stop for 5 s", async (id) => {
  const { world, ...nodes } = await hostedTree();
  await world.settle(
    tasks(nodes[id]).work({ job: (task) => untilAborted(task).catch(() => "done") }, { slots: 2, finishOnStop: false }),
  );
  await world.settle(tasks(nodes.b).create({ type: "job" }));
  const beforeMs = world.clock.now();
  void tasks(nodes.b)
    .create({ type: "job" })
    .catch(() => {});
  void tasks(nodes[id])
    .create({ type: "job", id: "t" })
    .catch(() => {});
  void tasks(nodes[id])
    .cancel("t")
    .catch(() => {});
  const nextTurn = new Promise<void>((resolve) => world.clock.defer(resolve));
  await world.settle(nextTurn.then(() => nodes[id].stop()).then(() => nodes.shop.stop()));
  expect(world.clock.now() - beforeMs).toBeLessThan(1_000);
});
