/** Workers that nobody supervises: their death is a silence, and their lease outlasts it. */
import { expect, test } from "vitest";
import { memoryLog } from "../../src/index.js";
import { hosting, type RunningTask, tasks } from "../../src/services.js";
import { forever, gate, World } from "../tree/node/kit.js";
import { collectUncaught } from "../support/uncaught.js";
import { hostedTree } from "../coordination/kit.js";

const LEASE = { leaseMs: 60_000 };
const DEAD_MS = 15_000;

// The new task went to the dead one, and waited for the end of its lease while another worker was idle.
test.for(["shop.w", "shop.b.w"])("%s gets nothing new once its parent takes it for dead", async (path) => {
  const { world, shop, a } = await hostedTree(LEASE);
  const doomed = world.node({ path });
  await world.up(doomed);
  await world.settle(tasks(doomed).work({ t: forever }, { slots: 2 }));
  const { id } = await world.settle(tasks(shop).create({ type: "t" }));
  await world.settle(tasks(a).work({ t: () => "done" }));
  await world.run(100);
  world.kill(doomed);
  await world.run(DEAD_MS);
  const { result } = await world.settle(tasks(shop).create({ type: "t" }));
  expect(await world.settle(result, 1_000)).toBe("done");
  expect(await world.settle(tasks(shop).worker(path))).toMatchObject({ health: "unreachable", used: 1 });
  expect((await world.settle(tasks(shop).explain(id))).explanation).toContain("the worker is unreachable");
});

test("a worker that was taken for dead by mistake keeps its task, and gets new ones when it is back", async () => {
  const { world, shop, a } = await hostedTree(LEASE);
  const { opened, open } = gate();
  await world.settle(
    tasks(a).work({ t: ({ signal }: RunningTask) => opened.then(() => signal.aborted) }, { slots: 2 }),
  );
  const first = await world.settle(tasks(shop).create({ type: "t" }));
  await world.run(100);
  world.processOf(a).stop();
  await world.run(DEAD_MS);
  const second = await world.settle(tasks(shop).create({ type: "t" }));
  expect((await world.settle(tasks(shop).explain(second.id))).explanation).toContain("busy or unreachable");
  world.processOf(a).continue();
  open();
  expect(await world.settle(Promise.all([first.result, second.result]))).toEqual([false, false]);
  expect(await world.settle(tasks(shop).worker("shop.a"))).toMatchObject({ health: "ready", completed: 2 });
});

// It said that the worker ran it, beside a worker of that id with nothing to do.
test("the task of a process that was killed and started anew says what it waits for", async () => {
  const { world, shop, a } = await hostedTree(LEASE);
  await world.settle(tasks(a).work({ t: forever }));
  const { id } = await world.settle(tasks(shop).create({ type: "t" }));
  world.kill(a);
  const next = world.node({ path: "shop.a" });
  await world.up(next);
  await world.settle(tasks(next).work({ t: forever }));
  expect((await world.settle(tasks(shop).explain(id))).explanation).toContain("that worker has left or was replaced");
});

test("a retry is not left to a worker that is taken for dead", async () => {
  const { world, shop, a, b } = await hostedTree(LEASE);
  await world.settle(tasks(b).work({ t: () => "b" }));
  world.kill(b);
  await world.run(DEAD_MS);
  await world.settle(tasks(a).work({ t: ({ attempt }) => (attempt === 1 ? Promise.reject(new Error("no")) : "a") }));
  const { result } = await world.settle(tasks(shop).create({ type: "t", retry: { initialDelayMs: 10 } }));
  expect(await world.settle(result, 1_000)).toBe("a");
});

test("a timeout keeps its deadline when the root is replaced", async () => {
  const { world, shop, log, a, b } = await hostedTree();
  await world.settle(tasks(a).work({ t: forever }));
  const { id } = await world.settle(tasks(b).create({ type: "t", timeoutMs: 20_000 }));
  await world.run(15_000);
  await world.settle(shop.stop());
  await world.settle(world.node({ path: "shop", ...hosting(log) }).start());
  await world.run(10_000);
  expect(await world.settle(tasks(b).explain(id))).toMatchObject({ attempts: 1, failures: [{ code: "TIMED_OUT" }] });
});

test("timeoutMs holds although the worker's first answer is refused on its way", async () => {
  const world = new World();
  let refusals = 0;
  const authorize = ({ name }: { readonly name: string }) => !name.endsWith(".propose") || refusals-- <= 0;
  const shop = world.node({ path: "shop", authorize, ...hosting(memoryLog({ clock: world.clock }), LEASE) });
  await world.settle(shop.start());
  await world.settle(tasks(world.client()).work({ t: forever }));
  const { result } = await world.settle(tasks(shop).create({ type: "t", timeoutMs: 1_000, retry: { maxAttempts: 1 } }));
  await world.run(100);
  refusals = 1;
  const warned = await collectUncaught(async () => {
    expect(await world.failure(result, 10_000)).toMatchObject({ state: "dead" });
  });
  expect(warned).toMatchObject([{ code: "FORBIDDEN" }]);
});
