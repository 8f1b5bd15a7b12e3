/** What operators can read of a machine's steps and crashes, and for how long. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { type AnyStateMachine, assign, createMachine, fromCallback, raise, sendTo } from "xstate";
import { liveActors } from "../../src/actors/live/live.js";
import { describeLive } from "../../src/actors/live/queries.js";
import { liveKind } from "../../src/app.js";
import { createNode, machineAt, memoryTransport, type Node, sendToNode } from "../../src/index.js";
import { NodeMachines } from "../../src/operations/dashboard/inspector/node-machines.js";
import { readMachine } from "../../src/operations/observe/machines.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { REPORT_DEPTH_MAX, REPORT_LENGTH_MAX } from "../../src/statechart/crash/crash-report.js";
import { acceptEvidence, evidenceToPass, keptEvidence } from "../../src/statechart/crash/evidence-store.js";
import { eventually } from "../support/eventually.js";
import { PATIENCE_MS } from "../support/patience.js";
import { logbook } from "../tree/node/kit.js";

const WAIT = { timeoutMs: PATIENCE_MS };
const STAYS_DOWN = { childIntensity: 0, cooldownMs: 600_000 };
const FRESH = { boot: "", after: 0 };

function tillNamed(id: string): AnyStateMachine {
  return createMachine({
    id,
    context: { note: "" },
    initial: "open",
    states: { open: { on: { close: "closed" } }, closed: { type: "final" } },
    on: {
      note: { actions: assign({ note: ({ event }) => event["note"] }) },
      echo: { actions: [raise({ type: "raised" }), sendTo(({ self }) => self, { type: "note" })] },
      tell: { actions: sendToNode("shop.till", { type: "note", note: "told" }) },
      jam: { actions: () => JSON.parse("{") },
    },
  });
}
const till = tillNamed("till");

async function shop(options: object, transport = memoryTransport()) {
  const { lines, logger } = logbook();
  const root = createNode({ path: "shop", transport, logger, ...options });
  onTestFinished(() => root.stop());
  await root.start();
  await root.until("SYNCHRONIZED", WAIT);
  const observer = new Observer(root);
  const read = (path = "shop.till", payloads: true | { hide: string[] } = true) =>
    observer.read("machine", { path, withCrash: true }, { payloads });
  const send = (type: string, fields = {}, path = "shop.till") => machineAt(root, path).send({ type, ...fields });
  const jam = (path = "shop.till") => expect(send("jam", {}, path)).rejects.toMatchObject({ code: "MACHINE_CRASHED" });
  const absent = (path = "shop.till") =>
    eventually(() => expect(readMachine(observer.source, path, FRESH)).rejects.toThrow("child"));
  const running = (path = "shop.till") => eventually(() => send("knock", {}, path));
  return { root, transport, observer, lines, read, send, jam, absent, running };
}

const withTill = (options = {}) => shop({ children: [{ id: "till", machine: till }], ...options });

it("the reading of a machine that is down fails, unless it asks for the crash", async () => {
  const { observer, read, jam, absent } = await shop({
    children: [{ id: "till", machine: till, restart: "temporary" }],
  });
  await jam();
  await absent();
  await expect(observer.read("machine", { path: "shop.till" })).rejects.toThrow("child");
  expect(await read()).toMatchObject({ status: "error" });
});

describe("a step", () => {
  it("names its sender, says whether that is a machine, and marks an ignored event", async () => {
    const children = ["till", "desk"].map((id) => ({ id, machine: till }));
    const { send, observer } = await shop({ children });
    for (const type of ["knock", "echo"]) await send(type);
    await send("tell", {}, "shop.desk");
    const steps = async () => (await readMachine(observer.source, "shop.till", FRESH)).steps;
    await eventually(async () => expect(await steps()).toHaveLength(5));
    expect((await steps()).map((step) => [step.type, step.source, step.isFromMachine, step.isHandled])).toEqual([
      ["xstate.init", undefined, undefined, undefined],
      ["knock", "shop", undefined, false],
      ["echo", "shop", undefined, undefined],
      ["note", undefined, undefined, undefined],
      ["note", "shop.desk", true, undefined],
    ]);
  });

  it("of a live actor names its sender, and the log has the last events", async () => {
    const { root, observer, lines } = await shop({});
    const actor = await liveActors(root)
      .of(liveKind("till", till, { restart: "transient" }))
      .start("a");
    for (const type of ["note", "jam", "knock", "echo", "jam", "knock"]) await actor.send({ type }).catch(() => {});
    const lastCrash = (await observer.read("liveActor", { kind: "till", id: "a", withCrash: true }))?.lastCrash;
    const texts = ["jam from shop", "note", "echo from shop", "knock from shop", "xstate.init"];
    expect(lines.findLast(({ event }) => event === "live.crashed")).toMatchObject({
      state: "open",
      recentEvents: texts,
    });
    expect(lastCrash?.events.map(({ from }) => from)).toEqual(["shop", undefined, "shop", "shop", undefined]);
  });
});

it("a live actor's inner machines are recorded for a question that asks for them", async () => {
  const { root } = await shop({});
  const desk = createMachine({
    invoke: { id: "till", src: till },
    on: { close: { actions: sendTo("till", { type: "close" }) } },
  });
  const actor = await liveActors(root).of(liveKind("desk", desk)).start("a");
  const read = () => describeLive(root, { kind: "desk", id: "a", inner: true });
  await read();
  await actor.send({ type: "close" });
  const { inner, current } = (await read()) ?? {};
  expect(inner?.map(({ id, steps }) => [id, ...steps.map(({ value }) => value)])).toEqual([["till", "open", "closed"]]);
  expect(current).toMatchObject({ type: "xstate.done.actor.till", innerSource: "till" });
});

describe("a crash's evidence", () => {
  it("has the last 20 events of its run, however many come later", async () => {
    const { read, send, jam, running, lines } = await withTill({ revealPayloads: true });
    for (let note = 0; note < 30; note++) await send("note", { note });
    await jam();
    await running();
    for (let count = 0; count < 120; count++) await send("knock");
    const { lastCrash, status, crash } = await read();
    expect([status, lastCrash?.events.length]).toEqual(["active", 20]);
    expect(lastCrash).toMatchObject({
      event: "jam",
      state: "open",
      active: ["open"],
      context: { value: { note: 29 } },
    });
    expect(lastCrash?.events[1]).toMatchObject({ event: "note", from: "shop", data: { value: { note: 29 } } });
    expect(crash).toMatchObject({
      value: { sender: "shop", earlier: { steps: Array.from({ length: 20 }, () => ({ sender: "shop" })) } },
    });
    const recentEvents = ["jam from shop", ...Array(9).fill("note from shop")];
    expect(lines.find(({ event }) => event === "machine.crashed")).toMatchObject({ state: "open", recentEvents });
  });

  it("blames the event whose async action has rejected, and not a later one", async () => {
    let reject: (error: Error) => void = () => {};
    const machine = createMachine({ on: { mail: { actions: () => new Promise((_, fail) => (reject = fail)) } } });
    const { read, send, absent } = await shop({ children: [{ id: "till", machine }], supervision: STAYS_DOWN });
    for (const type of ["mail", "knock"]) await send(type);
    reject(new Error("no stamp"));
    await absent();
    const { lastCrash } = await read();
    expect([lastCrash?.event, lastCrash?.error]).toEqual(["mail", "no stamp"]);
    expect(lastCrash?.events.map(({ event, from }) => [event, from])).toEqual([
      ["(async action failed)", undefined],
      ["knock", "shop"],
      ["mail", "shop"],
      ["(start)", undefined],
    ]);
  });

  it("is kept for an event without a type", async () => {
    const src = fromCallback(({ sendBack }) => sendBack({} as never));
    const machine = createMachine({ initial: "a", states: { a: { on: { go: "b" } }, b: { invoke: { src } } } });
    const { read, send, absent } = await shop({ children: [{ id: "till", machine }], supervision: STAYS_DOWN });
    await send("go").catch(() => {});
    await absent();
    expect((await read()).lastCrash).toMatchObject({ event: "xstate.untyped", state: "b" });
  });

  it("answers only a question that asks for it", async () => {
    const { read, jam, absent, observer } = await withTill({ supervision: STAYS_DOWN });
    await jam();
    await absent();
    await expect(readMachine(observer.source, "shop.till", FRESH)).rejects.toMatchObject({ code: "UNAVAILABLE" });
    expect(await read()).toMatchObject({ status: "error", absenceCode: "UNAVAILABLE", chart: { id: "till" } });
  });

  it("outlives a temporary child, and a later run makes it no explanation of an absence", async () => {
    const { root, read, send, jam, absent } = await shop({
      supervision: { template: { machine: till, restart: "temporary" } },
    });
    await root.startChild({ id: "till" });
    await jam();
    await eventually(async () => expect(await read()).toMatchObject({ absenceCode: "UNKNOWN_CHILD" }));
    await root.startChild({ id: "till" });
    expect(await read()).toMatchObject({ status: "active", lastCrash: { event: "jam" } });
    await send("close");
    await absent();
    await expect(read()).rejects.toThrow("child till");
  });

  it("outlives the parent", async () => {
    const floor = { id: "floor", machine: createMachine({}), children: [{ id: "till", machine: till }] };
    const path = "shop.floor.till";
    const { root, read, jam, absent, running } = await shop({ children: [{ ...floor, supervision: STAYS_DOWN }] });
    await jam(path);
    await absent(path);
    await root.terminateChild("floor");
    expect(await read(path)).toMatchObject({ status: "error", lastCrash: { event: "jam" } });
    await root.restartChild("floor");
    await running(path);
    expect(await read(path)).toMatchObject({ status: "active", lastCrash: { event: "jam" } });
  });

  it("is not given out from behind a rule of authorize", async () => {
    const start = ({ path, transport }: { path: string; transport: never }): Node =>
      createNode({ path, transport, machine: till, authorize: () => true });
    const { read, jam, absent } = await shop({ children: [{ id: "till", start }], supervision: STAYS_DOWN });
    await jam();
    await absent();
    await expect(read()).rejects.toMatchObject({ code: "UNAVAILABLE" });
  });

  it("is not shown for another machine at the same path", async () => {
    const { root, read, jam } = await shop({});
    await root.startChild({ id: "till", machine: till, restart: "temporary" });
    await jam();
    await eventually(() => root.startChild({ id: "till", machine: tillNamed("scale") }));
    expect(await read()).not.toHaveProperty("lastCrash");
  });

  it("is not shown in a later tree on the same transport", async () => {
    const { root, transport, jam } = await withTill();
    await jam();
    await root.stop();
    const { read } = await shop({ children: [{ id: "till", machine: till }] }, transport);
    expect(await read()).not.toHaveProperty("lastCrash");
  });

  it("is kept for the 100 machines that crashed last", async () => {
    const { root, transport, jam } = await shop({ supervision: { template: { machine: till, restart: "temporary" } } });
    const paths = Array.from({ length: 103 }, (_, index) => `shop.t${index}`);
    for (const path of paths) await root.startChild({ id: path.slice(5) }).then(() => jam(path));
    expect(paths.filter((path) => keptEvidence(transport, path) === undefined)).toEqual(paths.slice(0, 3));
  });

  it("gives the inspector each crash between two rounds once", async () => {
    const { observer, jam, running } = await withTill();
    const machines = new NodeMachines(observer.source, false);
    const round = async () =>
      (await machines.read(["shop.till"])).flatMap((news) =>
        "steps" in news ? news.steps.map(({ snapshot }) => snapshot.status) : [],
      );
    await round();
    for (const crashes of [2, 1]) {
      for (let count = 0; count < crashes; count++) await jam().then(() => running());
      expect(await round()).toEqual(Array.from({ length: crashes }, () => ["error", "active", "active"]).flat());
    }
    expect(await round()).toEqual([]);
  });

  it("lacks data that is too deep for it", async () => {
    const { read, send, running } = await withTill({ revealPayloads: true });
    const deep = JSON.parse(`${"[".repeat(124)}${"]".repeat(124)}`);
    await expect(send("jam", { deep })).rejects.toMatchObject({ code: "MACHINE_CRASHED" });
    await running();
    expect((await read()).lastCrash).toMatchObject({ event: "jam", context: null });
  });

  it("is made without running a getter of a context or an event", async () => {
    const load = vi.fn<() => string>(() => "loaded");
    const user = Object.defineProperty({}, "orders", { get: load, enumerable: true });
    const machine = createMachine({
      context: { user },
      on: {
        tell: {
          actions: sendTo(
            ({ self }) => self,
            () => ({ type: "knock", user }),
          ),
        },
        jam: {
          actions: sendTo(
            ({ self }) => self,
            () => ({ type: "break", user }),
          ),
        },
        // A step may read the context, so only what follows the error counts.
        break: { actions: [() => load.mockClear(), () => JSON.parse("{")] },
      },
    });
    const { root, read, send, absent } = await shop({
      children: [{ id: "till", machine, machineOptions: { publicContext: () => ({}) } }],
      supervision: STAYS_DOWN,
      revealPayloads: true,
    });
    for (const type of ["tell", "jam"]) await send(type).catch(() => {});
    expect(load).not.toHaveBeenCalled();
    await absent();
    expect(await read()).toMatchObject({ lastCrash: { event: "break" }, crash: { kind: "shown" } });
    const actor = await liveActors(root).of(liveKind("till", machine)).start("a");
    await expect(actor.send({ type: "break" })).rejects.toMatchObject({ code: "ACTOR_STEP_FAILED" });
    expect(load).not.toHaveBeenCalled();
  });

  it("is made without reading all of a large context", async () => {
    const getPrototypeOf = vi.fn<() => object>(() => Object.prototype);
    const catalogue = [...Array.from({ length: 100_000 }, () => ({})), new Proxy({}, { getPrototypeOf })];
    const machine = createMachine({ context: { catalogue }, on: { jam: { actions: () => JSON.parse("{") } } });
    const { root } = await shop({ revealPayloads: true });
    const actor = await liveActors(root).of(liveKind("till", machine)).start("a");
    getPrototypeOf.mockClear();
    await expect(actor.send({ type: "jam" })).rejects.toMatchObject({ code: "ACTOR_STEP_FAILED" });
    expect(getPrototypeOf).not.toHaveBeenCalled();
  });

  it("fits into small messages", async () => {
    const transport = memoryTransport({ maxPayloadBytes: 16_384 });
    const options = { children: [{ id: "till", machine: till }], supervision: STAYS_DOWN, revealPayloads: true };
    const { read, send, jam, absent } = await shop(options, transport);
    for (let count = 0; count < 20; count++) await send("note", { note: "x".repeat(count < 19 ? 900 : 9_000) });
    await jam();
    await absent();
    expect(await read()).toMatchObject({ status: "error", lastCrash: { event: "jam" } });
  });

  it("is taken from a child only if it is whole, and of the child's subtree", async () => {
    const { transport, jam } = await withTill();
    await jam();
    const [kept] = evidenceToPass("shop.till", transport);
    const accepts = (change: object, path = "shop.other"): boolean => {
      acceptEvidence(transport, "shop.other", [null, { ...kept, name: path, path, ...change }]);
      return keptEvidence(transport, path) !== undefined;
    };
    const garbled = [{ bytes: kept?.bytes.slice(0, 50) }, { bytes: "text" }, { bytes: new Uint8Array(600_000) }];
    expect([...garbled.map((change) => accepts(change)), accepts({}, "shop.bank")]).toEqual([
      false,
      false,
      false,
      false,
    ]);
    expect(accepts({ report: "x".repeat(REPORT_LENGTH_MAX + 1) })).toBe(true);
    expect(keptEvidence(transport, "shop.other")?.report).toBeNull();
  });
});

describe("the payload crash", () => {
  it("is whole, obeys hide, and is fetched once for each crash", async () => {
    const { root, read, send, jam, running } = await withTill({ revealPayloads: true });
    await send("note", { note: "x".repeat(20_000) });
    await jam();
    await running();
    const call = vi.spyOn(root, "call");
    expect((await read()).crash).toMatchObject({ kind: "shown", value: { context: { note: "x".repeat(20_000) } } });
    expect((await read("shop.till", { hide: ["note"] })).crash).toMatchObject({
      value: { context: { note: "[hidden]" } },
    });
    expect(call.mock.calls.filter(([, , question]) => JSON.stringify(question).includes("withReport"))).toHaveLength(1);
    await jam();
    await running();
    expect((await read()).crash).toMatchObject({ value: { context: { note: "" } } });
  });

  const deep = `{"version":1,"context":${"[".repeat(REPORT_DEPTH_MAX)}${"]".repeat(REPORT_DEPTH_MAX)}}`;
  it.each([
    ["a report that is cut", { report: '{"version":' }, true],
    ["a report that is too deep", { report: deep }, true],
    ["a report that is too long", { report: `{"version":1,"name":"${"x".repeat(REPORT_LENGTH_MAX)}"}` }, true],
    ["runs that are no list", { crashes: 7 }, false],
    ["a run without steps", { crashes: [{ boot: "b", steps: [] }] }, false],
    ["a step without a state", { crashes: [{ boot: "b", steps: [{ type: "jam", atMs: 1, number: 1 }] }] }, false],
  ])("is left out for %s", async (_, garbled, hasCrash) => {
    const { root, read, jam, running } = await withTill({ revealPayloads: true });
    await jam();
    await running();
    const call = root.call.bind(root) as (...args: unknown[]) => Promise<object>;
    vi.spyOn(root, "call").mockImplementation(async (...args) => ({ ...(await call(...args)), ...garbled }));
    const { status, crash, lastCrash } = await read();
    expect([status, crash, lastCrash !== undefined]).toEqual(["active", undefined, hasCrash]);
  });
});
