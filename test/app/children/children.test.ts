import { assign, createMachine, fromPromise } from "xstate";
import { expect, it } from "vitest";
import { stepTimeMs } from "../../../src/base/user-context.js";
import { createNode, executable, machineAt } from "../../../src/index.js";
import { testApp } from "../../../src/testing/index.js";

const connection = createMachine({
  initial: "online",
  context: { lostAtMs: 0 },
  on: { badFrame: { actions: () => JSON.parse("{") as void } },
  states: {
    online: { after: { 120_000: "lost" } },
    lost: { entry: assign({ lostAtMs: () => stepTimeMs() }) },
  },
});

function recorder() {
  const lines: { level: string; event: unknown }[] = [];
  const at = (level: string) => (fields: object) => void lines.push({ level, event: Reflect.get(fields, "event") });
  return { lines, logger: { debug: () => {}, info: at("info"), warn: at("warn"), error: at("error") } };
}

type App = Awaited<ReturnType<typeof testApp>>;

const child = (app: App, id: string) => machineAt<typeof connection>(app.node, `${app.node.path}.${id}`);
const infoOf = (app: App, id: string) => app.node.whichChildren().find((each) => each.id === id);

async function crash(app: App, id: string, times: number): Promise<void> {
  for (let count = 0; count < times; count++) {
    await child(app, id)
      .send({ type: "badFrame" })
      .catch(() => {});
    await app.pass(3_000);
  }
}

it("starts the declared children before it resolves, and stops them in reverse order", async () => {
  const stopped: string[] = [];
  const node = (id: string) => ({
    id,
    start: ({ path, transport, clock }: Pick<Parameters<typeof createNode>[0], "path" | "transport" | "clock">) => {
      const made = createNode({ path, transport, ...(clock && { clock }) });
      made.onStop("note", () => void stopped.push(id));
      return made;
    },
  });
  const program = { id: "program", start: executable(process.execPath, ["-e", "setInterval(() => {}, 1000)"]) };
  const app = await testApp({
    name: "ev",
    children: [node("a"), { id: "m", machine: connection }, program, node("b")],
  });
  expect(app.node.whichChildren().map(({ state }) => state)).toEqual(["running", "running", "running", "running"]);
  await app.stop();
  expect(stopped).toEqual(["b", "a"]);
});

it("names a wrong child", async () => {
  const start = (children: unknown, parts = {}) => testApp({ name: "ev", children: children as [], parts });
  await expect(start({})).rejects.toMatchObject({ code: "INVALID_OPTION", option: "children" });
  await expect(start([{ id: "a", start: 1 }])).rejects.toMatchObject({ option: "children[0].start" });
  await expect(start([], { node: { children: [] } })).rejects.toMatchObject({ option: "parts.node.children" });
});

it("becomes ready although a child that is not critical cannot start", async () => {
  const broken = { id: "broken", start: () => Promise.reject(new Error("no licence")) };
  await using app = await testApp({ name: "ev", children: [broken], logger: recorder().logger });
  await app.pass(120_000);
  expect(app.health.ready).toBe(true);
  expect(infoOf(app, "broken")?.generation).toBeGreaterThan(8);
});

it("names a critical child that cannot start", async () => {
  const children = [{ id: "pdf", critical: true, start: () => Promise.reject(new Error("no licence")) }];
  const start = testApp({ name: "ev", children, startTimeoutMs: 2_000, logger: recorder().logger });
  await expect(start).rejects.toThrow(/its critical child pdf does not start.*no licence/);
});

it("fires a child's timers at their dates", async () => {
  await using app = await testApp({ name: "ev", startAt: 1_000, children: [{ id: "c", machine: connection }] });
  await app.pass(119_999);
  expect((await child(app, "c").get()).value).toBe("online");
  await app.pass(3_600_000);
  expect(await child(app, "c").get()).toMatchObject({ value: "lost", context: { lostAtMs: 121_000 } });
});

it("waits for a child's invoked promise, but not for one that never ends", async () => {
  const machine = createMachine({
    initial: "loading",
    invoke: { src: fromPromise(() => new Promise(() => {})) },
    states: {
      loading: { after: { 10: "fetching" } },
      fetching: { invoke: { src: fromPromise(() => new Promise((done) => setTimeout(done, 20))), onDone: "idle" } },
      idle: { after: { 1_000: "expired" } },
      expired: {},
    },
  });
  await using app = await testApp({ name: "ev", children: [{ id: "c", machine }] });
  await app.pass(1_010);
  expect((await child(app, "c").get()).value).toBe("expired");
});

it("cools a crashing child down, and leaves the replica and its other children alone", async () => {
  const children = ["good", "bad"].map((id) => ({ id, machine: connection }));
  await using app = await testApp({ name: "ev", children, logger: recorder().logger });
  const states: string[] = [];
  app.node.on("state.changed", ({ state }) => states.push(state));
  await crash(app, "bad", 4);
  expect(infoOf(app, "bad")).toMatchObject({ state: "cooling", generation: 4 });
  await app.pass(30_000);
  expect(infoOf(app, "bad")).toMatchObject({ state: "running", generation: 5 });
  expect(infoOf(app, "good")).toMatchObject({ state: "running", generation: 1 });
  expect(states).toEqual([]);
});

it("does not hold the crashes of other children against a critical one", async () => {
  const children = ["a", "b", "c", "d", "e", "vital"].map((id) => ({
    id,
    machine: connection,
    critical: id === "vital",
  }));
  await using app = await testApp({ name: "ev", children, logger: recorder().logger });
  for (let round = 0; round < 2; round++)
    await Promise.all(
      ["a", "b", "c", "d", "e"].map((id) =>
        child(app, id)
          .send({ type: "badFrame" })
          .catch(() => {}),
      ),
    ).then(() => app.pass(2_000));
  await crash(app, "vital", 1);
  expect(app.node.whichChildren().map(({ generation }) => generation)).toEqual([3, 3, 3, 3, 3, 2]);
});

it.each([
  ["is critical", { critical: true }, {}],
  ["may not cool down", {}, { cooldownMs: null }],
])("fails for a crashing child that %s", async (_, spec, supervision) => {
  const children = [{ id: "bad", machine: connection, ...spec }];
  await using app = await testApp({
    name: "ev",
    children,
    parts: { node: { supervision } },
    logger: recorder().logger,
  });
  const states: string[] = [];
  app.node.on("state.changed", ({ state }) => states.push(state));
  await crash(app, "bad", 4);
  expect(states).toContain("FAILED");
});

it("lets a critical child cool down if cooldownMs is set", async () => {
  const children = [{ id: "bad", machine: connection, critical: true }];
  const parts = { node: { supervision: { cooldownMs: 60_000 } } };
  const { lines, logger } = recorder();
  await using app = await testApp({ name: "ev", children, parts, logger });
  await crash(app, "bad", 4);
  const events = lines.map(({ event }) => event);
  expect(events).toContain("supervision.cooling");
  expect(events).not.toContain("supervision.escalated");
});

it.each([false, true])(
  "logs one line for an orderly start or end, and keeps its state (critical: %s)",
  async (critical) => {
    const { lines, logger } = recorder();
    await using app = await testApp({ name: "ev", logger });
    await app.pass(0);
    lines.length = 0;
    await app.node.startChild({ id: "c", machine: connection, critical });
    await app.node.terminateChild("c");
    await app.node.restartChild("c");
    await app.pass(0);
    expect(lines.map(({ event }) => event)).toEqual([
      "supervision.ready",
      "supervision.terminated",
      "supervision.ready",
    ]);
  },
);
