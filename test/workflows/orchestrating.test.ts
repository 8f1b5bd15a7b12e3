/** Stops, stalls, queues at nodes and steps that crash their process, in virtual time. */
import { expect, it, vi } from "vitest";
import { createNode, memoryLog } from "../../src/index.js";
import { wholeStore } from "../../src/coordination/store/store.js";
import { hosting } from "../../src/services.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { type Executors, parallel, sequential, serveSteps, workflows } from "../../src/workflows.js";
import { stepsContract } from "../../src/workflows/execution/agents.js";
import { storeState } from "../../src/workflows/state/store-state.js";
import { forever, type World } from "../tree/node/kit.js";
import { hostedTree } from "../coordination/kit.js";
import { orchestrated, settling, work } from "./kit.js";

const after = (world: World, ms: number) => () => new Promise<void>((resolve) => world.clock.setTimeout(resolve, ms));

it("lets a step finish within the node's shutdown time, and leaves the next one to another orchestrator", async () => {
  const { world, a, b } = await hostedTree();
  const begun: string[] = [];
  const executors = (path: string): Executors => ({
    work: ({ stepId }) => (begun.push(`${stepId} ${path}`), after(world, 6_500)()),
  });
  const id = await world.settle(
    workflows(a, { executors: executors("a") }).start(sequential(work("pay"), work("ship"))),
  );
  const next = settling(world, workflows(b, { executors: executors("b") }));
  await world.settle(a.stop());
  await next.result(id);
  expect(begun).toEqual(["pay a", "ship b"]);
});

it("keeps starting steps during a stop while a handler waits for its run", async () => {
  const { world, shop } = await hostedTree();
  const order = async () => (await workflows(api).run(sequential(work("pay"), work("ship")))).status;
  const api = world.node({ path: "shop.api", commands: { order } });
  await world.up(api);
  workflows(api, { executors: { work: after(world, 1_000) } });
  const answer = shop.call("shop.api", "order", null);
  await world.run(500);
  await world.settle(api.stop());
  expect(await world.settle(answer)).toBe("completed");
});

it("counts a result that comes after its process stalled for longer than its lease", async () => {
  const { flows, world, a, begun } = await orchestrated();
  const id = await flows.start([work("a")]);
  world.processOf(a).stop();
  await world.run(12_000);
  world.processOf(a).continue();
  expect([(await flows.result(id)).status, begun]).toEqual(["completed", ["a"]]);
});

it("ends a day's sleep in a simulated world without simulating the day", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const shop = world.process("shop", (here) =>
    createNode({ path: "shop", ...here, ...hosting(memoryLog({ clock: here.clock })) }),
  );
  await world.run(1_000);
  let status = "running";
  void workflows(shop)
    .run([{ id: "nap", sleep: 86_400_000 }])
    .then((state) => (status = state.status));
  await world.run(5_000);
  expect(status).toBe("running");
  world.clock.skip(86_400_000);
  await world.run(1_000);
  expect(status).toBe("completed");
});

it("does not count the time that a step waits in a node's queue", async () => {
  const { flows, world } = await orchestrated();
  const busy = world.node({ path: "shop.busy", concurrency: 1 });
  await world.up(busy);
  serveSteps(busy, { render: after(world, 400) });
  const step = { id: "render", node: "shop.busy", timeoutMs: 1_000, map: { over: [1, 2, 3, 4, 5, 6] } };
  expect((await flows.run([step])).status).toBe("completed");
});

it("times out a step at a node that does not measure timeouts itself", async () => {
  const { flows, b } = await orchestrated();
  b.serve(stepsContract, { run: forever });
  await expect(flows.run([{ id: "render", node: "shop.b", timeoutMs: 1_000 }])).rejects.toThrow("timeoutMs");
});

it("fails only the step that crashes its process", async () => {
  const { world, shop } = await hostedTree({ leaseMs: 1_500 });
  let boots = 0;
  const boot = (): void => {
    const node = world.node({ path: `shop.w${++boots}` });
    const crash = async (): Promise<void> => {
      await after(world, 500)();
      world.kill(node);
      boot();
      return forever();
    };
    void node.start();
    workflows(node, { interruptionsMax: 4, executors: { crash, work: after(world, 2_000) } });
  };
  const flows = settling(world, workflows(shop, { runsMax: 0 }));
  const ids = [
    await flows.start([work("cat"), { id: "crash" }]),
    await flows.start(parallel(work("dog"), work("owl"))),
  ];
  boot();
  await expect(flows.result(ids[0] ?? "")).rejects.toThrow("interruptionsMax");
  expect((await flows.get(ids[0] ?? "")).failed).toEqual(["crash"]);
  expect((await flows.result(ids[1] ?? "")).status).toBe("completed");
});

it("reads as little for many waiting runs as for none", async () => {
  const { flows, world, a } = await orchestrated();
  const list = vi.spyOn(wholeStore(a), "list");
  const entriesRead = async (): Promise<readonly number[]> => {
    await world.run(10_000);
    list.mockClear();
    await world.run(5_000);
    const pages = await Promise.all(list.mock.results.map(({ value }) => value as ReturnType<typeof list>));
    return [pages.length, pages.flatMap(({ entries }) => entries).length];
  };
  const empty = await entriesRead();
  const waits = [{ sleep: 86_400_000 }, { workflow: [{ id: "approve", signal: "approval" }] }, { type: "missing" }];
  for (let count = 0; count < 30; count += 1) for (const wait of waits) await flows.start([{ id: "wait", ...wait }]);
  expect(await entriesRead()).toEqual(empty);
});

it("wakes a parked parent whose child was ended by a release that does not report it", async () => {
  const { flows, world, a } = await orchestrated();
  const id = await flows.start([{ id: "review", workflow: [{ id: "approve", signal: "approval" }] }]);
  await world.run(5_000);
  const child = (await flows.list({ parent: id }))[0]?.id ?? "";
  const store = wholeStore(a);
  const transaction = store.transaction.bind(store);
  vi.spyOn(store, "transaction").mockImplementationOnce(({ compare = [], success = [] }) =>
    transaction({ compare, success: success.filter(({ key }) => !key.includes("/ended/")).map(withoutMark) }),
  );
  await flows.signal(child, "approval");
  await world.run(5_000);
  expect((await flows.get(id)).isParked).toBe(true);
  expect((await flows.result(id)).status).toBe("completed");
});

it("rejects a run that a later release has stored in another layout", async () => {
  const { flows, world, a } = await orchestrated();
  await flows.create([work("a")], { id: "r" });
  const later = (value: Uint8Array) => Buffer.from(Buffer.from(value).toString().replace('"layout":1', '"layout":2'));
  await world.settle(wholeStore(a).update("ft/workflows/run/r", later));
  await expect(world.settle(storeState(a).load("r"))).rejects.toThrow("update fractal-tree");
});

function withoutMark<Operation extends { readonly key: string }>(operation: Operation): Operation {
  if (!operation.key.includes("/run/") || !("value" in operation)) return operation;
  const text = Buffer.from(operation.value as Uint8Array).toString();
  return { ...operation, value: Buffer.from(text.replace(/,\{"layout":[^}]*\}/, "")) };
}
