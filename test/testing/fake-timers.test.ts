/** The built test tools in a process whose timers are all fake. Jest's fakes are a subset of these. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const FAKE = `
  const { mock } = await import("node:test");
  mock.timers.enable();
  globalThis.queueMicrotask = () => {};
  globalThis.performance = { now: () => 0 };
`;

const IMPORT = `
  const { createMachine } = await import("xstate");
  const { actorKind } = await import("fractal-tree/app");
  const { createNode } = await import("fractal-tree");
  const { nodePaths, simulate, testActor, testApp, testNode } = await import("fractal-tree/testing");
`;

const RUN = `
  const states = { unpaid: { after: { 86400000: "expired" } }, expired: {} };
  const order = actorKind("order", createMachine({ initial: "unpaid", states }));
  const slow = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve));
  const app = await testApp({ name: "shop", actors: [order], tasks: { one: () => 1 }, workflows: { executors: { slow } } });
  await app.actors.of(order).create("o-1");
  const expired = app.actors.of(order).until("o-1", "expired");
  const { result } = await app.tasks.create({ type: "one", delayMs: 1000 });
  const id = await app.workflows.start([{ id: "slow", timeoutMs: 20 }]);
  await app.pass(86400000);
  console.log((await expired).value, await result, (await app.workflows.get(id)).status);
  await app.stop();

  const { nextTick } = process;
  process.nextTick = Object.assign(() => {}, { clock: {} });
  const wait = (node) => new Promise((resolve) => node.clock.setTimeout(resolve, 1000));
  const extend = (node) => void node.on("node.ended", () => wait(node));
  await nodePaths((here) => createNode({ path: "shop", extend, ...here }), { states: { SYNCHRONIZED: wait } })[0].run();
  const { paths } = await testActor(order);
  const { unreached } = await testNode((here) => createNode({ path: "shop", machine: order.machine, ...here }));
  const { broken } = await simulate({ seed: 1, nodes: 5 });
  process.nextTick = nextTick;
  console.log(paths, broken.length, unreached.length);
`;

it.each([
  ["before", FAKE + IMPORT],
  ["after", IMPORT + FAKE],
])("works with fake timers that are installed %s the import", async (_, setUp) => {
  const options = { cwd: new URL("../..", import.meta.url), timeout: 120_000 };
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", setUp + RUN], options);
  expect(stdout).toBe("expired 1 failed\n1 0 0\n");
});
