/** Machines whose crash depends on what a report may lack. No replay passes while the bug is there. */
import { afterEach, describe, expect, it, vi } from "vitest";
import {
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
  forwardTo,
  fromCallback,
  fromPromise,
  sendParent,
  spawnChild,
  stopChild,
} from "xstate";
import { nodeOf } from "../../../src/index.js";
import { replayCrash } from "../../../src/testing/index.js";
import { sample } from "../../support/sample.js";
import { crashOfChild, crashOfLiveActor, type Fields } from "./crashed.js";

const machineOf = ({ actors, ...config }: Fields): AnyStateMachine =>
  createMachine({ id: "till", ...config }, { actors });
const events = (...types: string[]) => types.map((type) => ({ type }));
let isInProduction = false;
const idle = fromCallback(() => {});

/** Throws if the bug is there and the step has come to it. */
function bug(isFixed: boolean, ...conditions: unknown[]): number {
  if (!isFixed && conditions.every(Boolean)) throw new RangeError("no price");
  return 1;
}

const inAssign = (context: object, read: (args: Fields) => unknown, more: object = {}) => ({
  context,
  on: { go: { actions: assign({ price: read }) }, ...more },
});
const inAction = (context: object, run: (args: Fields) => unknown) => ({ context, on: { go: { actions: run } } });
const withChild = (child: object, how: object = {}) => ({
  invoke: { id: "scale", src: createMachine({ id: "scale", ...child }), input: 7, ...how },
  on: { go: { actions: forwardTo("scale") } },
});

const VARYING: Record<string, () => unknown> = {
  "crypto.randomUUID": () => crypto.randomUUID(),
  "crypto.getRandomValues": () => crypto.getRandomValues(new Uint8Array(1)),
  "performance.now": () => performance.now(),
  "process.uptime": () => process.uptime(),
  "process.hrtime": () => process.hrtime(),
  "process.hrtime.bigint": () => process.hrtime.bigint(),
};

function detachedBytes(): Uint8Array {
  const bytes = new Uint8Array(4);
  structuredClone(bytes, { transfer: [bytes.buffer] });
  return bytes;
}

interface Row {
  readonly config: (isFixed: boolean) => object;
  readonly events?: readonly { type: string }[];
  readonly options?: { runActions?: boolean; fromOldest?: boolean };
}

const ACTIONS = { runActions: true };
const OLDEST = { fromOldest: true };

/** The replay repeats each of these, and passes after the fix. */
const REPEATED: Record<string, Row> = {
  "a list that an assign shortens in place": {
    config: (ok) => inAssign({ queue: [0, 1] }, ({ context }) => bug(ok, context.queue.shift() === 0)),
  },
  "a list that an action empties in place": {
    config: (ok) => inAction({ queue: [1] }, ({ context }) => bug(ok, context.queue.splice(0).length)),
    options: ACTIONS,
  },
  "a set that an action marks before it throws": {
    config: (ok) => inAction({ seen: new Set() }, ({ context: { seen } }) => !seen.has(1) && seen.add(1) && bug(ok)),
    options: ACTIONS,
  },
  "a list that an async action empties": {
    config: (ok) =>
      inAction({ queue: [1] }, async ({ context }) => bug(ok, await Promise.resolve(context.queue.pop()))),
    options: ACTIONS,
  },
  "an event that the step changes": {
    config: (ok) => inAssign({}, ({ event }) => bug(ok, event.isSeen !== true && (event.isSeen = true))),
  },
  "a change of an action that a later assign reads": {
    config: (ok) => ({
      context: { queue: [] },
      on: {
        go: {
          actions: [
            ({ context }: Fields) => context.queue.push(1),
            assign({ price: ({ context }: Fields) => bug(ok, context.queue.length) }),
          ],
        },
      },
    }),
    options: ACTIONS,
  },
  "the groups of a match": {
    config: (ok) => inAssign({ match: /(?<verb>\w+)/.exec("open") }, ({ context }) => bug(ok, context.match.groups)),
  },
  "a random number": {
    config: (ok) => inAssign({}, () => bug(ok, Math.random() < 0.7)),
    events: events(...Array.from({ length: 30 }, () => "go")),
  },
  NODE_ENV: { config: (ok) => inAssign({}, () => bug(ok, process.env["NODE_ENV"] === "production")) },
  "NODE_ENV in an action": {
    config: (ok) => inAction({}, () => bug(ok, process.env["NODE_ENV"] === "production")),
    options: ACTIONS,
  },
  "the node's path and state": {
    config: (ok) =>
      inAssign({}, ({ system }) => bug(ok, nodeOf(system).path.startsWith("shop") && nodeOf(system).state)),
  },
  "an id that is taken": {
    config: (ok) => ({
      entry: spawnChild(idle, { id: "a", systemId: "line" }),
      on: { go: { actions: spawnChild(idle, { id: "b", systemId: ok ? "other" : "line" }) } },
    }),
  },
  "an id that a stop would free": {
    config: (ok) => ({
      entry: spawnChild(idle, { id: "a", systemId: "line" }),
      on: { go: { actions: [stopChild(ok ? "a" : "b"), spawnChild(idle, { id: "b", systemId: "line" })] } },
    }),
  },
  "the id of a grandchild": {
    config: (ok) => ({
      invoke: { src: createMachine({ invoke: { src: idle, systemId: "line" } }) },
      on: {
        go: {
          guard: ({ context }: Fields) => context,
          actions: enqueueActions(({ system }) => void bug(ok, system.get("line"))),
        },
      },
    }),
  },
  "the id of a child that has finished": {
    config: (ok) => ({
      entry: spawnChild(createMachine({ type: "final" }), { id: "a", systemId: "line" }),
      on: { go: { actions: enqueueActions(({ system }) => void bug(ok, !system.get("line"))) } },
    }),
  },
  "the status of a failure": {
    config: (ok) => ({
      invoke: {
        src: fromPromise(() => Promise.reject(Object.assign(new Error("busy"), { status: 429 }))),
        onError: { guard: ({ event }: Fields) => event.error.status === (ok ? 429 : 404) },
      },
    }),
    events: [],
  },
  "an invoked machine's assign": { config: (ok) => withChild(inAssign({}, () => bug(ok))) },
  "an invoked machine's action": { config: (ok) => withChild(inAction({}, () => bug(ok))), options: ACTIONS },
  "an invoked machine's async action": {
    config: (ok) => withChild(inAction({}, async () => bug(ok))),
    options: ACTIONS,
  },
  "the holes of a list, in an action": {
    config: (ok) =>
      inAction(
        () => ({ rows: Object.assign([], { length: 2 }) }),
        ({ context }) => bug(ok, !(0 in context.rows)),
      ),
    options: ACTIONS,
  },
  "the id of a sibling, in an invoked machine's action": {
    config: (ok) => ({
      ...withChild(inAction({}, ({ system }) => bug(ok, system.get("line")))),
      entry: spawnChild(idle, { id: "a", systemId: "line" }),
    }),
    options: ACTIONS,
  },
  "the start of a machine that was spawned without an id": {
    config: (ok) => ({
      on: { go: { actions: spawnChild("scale") } },
      actors: { scale: createMachine({ context: () => ({ price: bug(ok) }) }) },
    }),
  },
  "an invoked machine's input": {
    config: (ok) => withChild({ context: ({ input }: Fields) => ({ price: bug(ok, input === 7) }) }),
    events: [],
  },
  "an invoked machine's first action": {
    config: (ok) => withChild({ entry: () => bug(ok) }),
    events: [],
    options: ACTIONS,
  },
  "an invoked machine that answers its parent": {
    config: (ok) => withChild({ on: { go: { actions: sendParent(() => ({ type: "price", cents: bug(ok) })) } } }),
  },
  "a machine two levels down": {
    config: (ok) => withChild(withChild(inAssign({ queue: [1] }, ({ context }) => bug(ok, context.queue.pop())))),
  },
  "a machine two levels down, once the middle one takes its error": {
    config: (ok) =>
      withChild(
        withChild(
          inAssign({}, () => bug(false)),
          ok ? { onError: {} } : {},
        ),
      ),
  },
  "an invoked machine, once its parent takes the error": {
    config: (ok) =>
      withChild(
        inAssign({}, () => bug(false)),
        ok ? { onError: { actions: () => {} } } : {},
      ),
  },
};

/** The report of each of these lacks something, so no replay can tell. */
const UNTOLD: Record<string, Row> = {
  "a frozen object in an assign": {
    config: () => inAssign({ rates: Object.freeze({ tea: 1 }) }, ({ context }) => (context.rates.tea = 2)),
  },
  "a frozen list in an action": {
    config: () => inAction({ rates: Object.freeze([]) }, ({ context }) => context.rates.push(2)),
    options: ACTIONS,
  },
  "a field that is not enumerable": {
    config: (ok) =>
      inAction({ row: Object.defineProperty({}, "isDirty", { value: true }) }, ({ context }) =>
        bug(ok, context.row.isDirty),
      ),
    options: ACTIONS,
  },
  "the position of a regular expression": {
    config: (ok) =>
      inAction({ word: Object.assign(/a/g, { lastIndex: 1 }) }, ({ context }) => bug(ok, !context.word.test("a"))),
    options: ACTIONS,
  },
  "a counter outside the machine": {
    config: (ok) => {
      let count = 0;
      return inAssign({}, () => bug(ok, ++count === 2));
    },
    events: events("go", "go"),
  },
  "a counter that has chosen the action": {
    config: (ok) => {
      let count = 0;
      const print = (): number => bug(ok);
      return { on: { go: [{ guard: () => ++count === 2, actions: print }, { actions: () => {} }] } };
    },
    events: events("go", "go"),
    options: ACTIONS,
  },
  "a random number in an action": {
    config: (ok) => inAction({}, () => bug(ok, Math.random() >= 0 && isInProduction)),
    options: ACTIONS,
  },
  ...Object.fromEntries(
    Object.entries(VARYING).map(([name, read]): [string, Row] => [
      `${name} in an action`,
      { config: (ok) => inAction({}, () => bug(ok, read(), isInProduction)), options: ACTIONS },
    ]),
  ),
  "detached bytes in an action": {
    config: () =>
      inAction(
        () => ({ bytes: detachedBytes() }),
        ({ context }) => context.bytes.slice(),
      ),
    options: ACTIONS,
  },
  "the offset of bytes in an action": {
    config: () =>
      inAction(
        () => ({ bytes: new Uint8Array(9).subarray(1) }),
        ({ context: { bytes } }) => new Float32Array(bytes.buffer, bytes.byteOffset, 2),
      ),
    options: ACTIONS,
  },
  "whether an environment variable exists": { config: (ok) => inAssign({}, () => bug(ok, "TILL_MODE" in process.env)) },
  "an environment variable": { config: (ok) => inAssign({}, () => bug(ok, process.env["TILL_MODE"])) },
  "an environment variable in an action": {
    config: (ok) => inAction({}, () => bug(ok, process.env["TILL_MODE"])),
    options: ACTIONS,
  },
  "the node's status": { config: (ok) => inAssign({}, ({ system }) => bug(ok, nodeOf(system).status)) },
  "a long list that an action shortens": {
    config: (ok) =>
      inAction({ queue: Array.from({ length: 3_000 }, (_, n) => n) }, ({ context }) =>
        bug(ok, context.queue.shift() === 0),
      ),
    options: ACTIONS,
  },
  "the parent's state, in an invoked machine": {
    config: (ok) => withChild(inAssign({}, ({ self }) => bug(ok, self["_parent"].getSnapshot?.()))),
  },
};

/** The same with `fromOldest`, which only a node's machine has. */
const UNTOLD_FROM_OLDEST: Record<string, Row> = {
  "a list that earlier steps have changed in place": {
    config: (ok) =>
      inAssign({ queue: [] }, ({ context }) => bug(ok, context.queue.length === 2), {
        add: { actions: assign(({ context }: Fields) => (context.queue.push(1), {})) },
      }),
    events: events("add", "add", "go"),
    options: OLDEST,
  },
  "a list that earlier actions have changed in place": {
    config: (ok) =>
      inAssign({ queue: [] }, ({ context }) => bug(ok, context.queue.length === 2), {
        add: { actions: ({ context }: Fields) => context.queue.push(1) },
      }),
    events: events("add", "add", "go"),
    options: { ...OLDEST, ...ACTIONS },
  },
  "an actor that was spawned before the oldest event": {
    config: (ok) => ({
      entry: spawnChild(idle, { id: "line" }),
      ...inAssign({}, ({ self }) => bug(ok, self.getSnapshot().children.line), { add: {} }),
    }),
    events: events("add", "add", "go"),
    options: OLDEST,
  },
};

/** The crash happens in surroundings that the replay lacks. */
async function reportOf(crashOf: typeof crashOfChild, { config, events: sent = events("go") }: Row) {
  vi.stubEnv("TILL_MODE", "strict");
  vi.stubEnv("NODE_ENV", "production");
  isInProduction = true;
  const report = await crashOf(machineOf(config(false)), sent);
  vi.unstubAllEnvs();
  isInProduction = false;
  return report;
}

afterEach(() => void vi.unstubAllEnvs());

describe.each([
  ["a supervised machine", crashOfChild, Object.entries(REPEATED), { ...UNTOLD, ...UNTOLD_FROM_OLDEST }],
  ["a live actor", crashOfLiveActor, sample(Object.entries(REPEATED), 8), UNTOLD],
])("the replay of %s", (_, crashOf, repeated, untold) => {
  it.each(repeated)("repeats a crash that depends on %s, and passes after the fix", async (__, row) => {
    const report = await reportOf(crashOf, row);
    const error = await replayCrash(machineOf(row.config(false)), report, row.options).catch(
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ message: expect.stringContaining(report.error.message) });
    expect(error).not.toMatchObject({ code: "WRONG_STATE" });
    expect(await replayCrash(machineOf(row.config(true)), report, row.options)).toMatchObject({ status: "active" });
  });

  it.each(Object.entries(untold))("cannot tell about a crash that depends on %s", async (__, row) => {
    const report = await reportOf(crashOf, row);
    const replayed = replayCrash(machineOf(row.config(false)), report, row.options);
    await expect(replayed).rejects.toMatchObject({ code: "WRONG_STATE" });
  });
});

it("takes a stand-in for an environment variable, and never records its value", async () => {
  const row = UNTOLD["an environment variable"] as Row;
  const report = await reportOf(crashOfChild, row);
  expect(JSON.stringify(report)).not.toContain("strict");
  await expect(replayCrash(machineOf(row.config(true)), report)).rejects.toThrow("lacks env.TILL_MODE");
  report.env = { TILL_MODE: "strict" };
  await expect(replayCrash(machineOf(row.config(false)), report)).rejects.toThrow("no price");
  await replayCrash(machineOf(row.config(true)), report);
});

it("repeats a crash that a missing environment variable has caused, although the test has it", async () => {
  const till = machineOf(inAssign({}, () => bug(false, !process.env["TILL_URL"])));
  const report = await crashOfChild(till, events("go"));
  vi.stubEnv("TILL_URL", "localhost");
  await expect(replayCrash(till, report)).rejects.toThrow("no price");
});

it.for<[string, () => number]>([
  ["performance.now", () => performance.now() / 1_000],
  ["process.uptime", () => process.uptime()],
  ["process.hrtime", () => process.hrtime()[0]],
])("repeats a crash that only an old process has, by %s", async ([, readSeconds]) => {
  const YEAR_S = 365 * 86_400;
  const sinceS = readSeconds();
  const till = (ok: boolean) => machineOf(inAssign({}, () => bug(ok, readSeconds() > sinceS + YEAR_S)));
  const nowMs = performance.now.bind(performance);
  const laterS = Math.ceil(sinceS) + 2 * YEAR_S;
  const hrtime = Object.assign(() => [laterS, 0], { bigint: () => BigInt(laterS) * 10n ** 9n });
  const real = { uptime: process.uptime.bind(process), hrtime: process.hrtime };
  const spy = vi.spyOn(performance, "now").mockImplementation(() => nowMs() + 2_000 * YEAR_S);
  Object.assign(process, { uptime: () => laterS, hrtime });
  const report = await crashOfChild(till(false), events("go")).finally(() => {
    spy.mockRestore();
    Object.assign(process, real);
  });
  await expect(replayCrash(till(false), report)).rejects.toThrow("no price");
  await replayCrash(till(true), report);
  expect(readSeconds()).toBeLessThan(sinceS + YEAR_S);
});

it("does not pass because an action has drawn the random number of an assign", async () => {
  let crashing: number | undefined;
  const price = (): number => {
    const drawn = Math.random();
    if (isInProduction) crashing = drawn;
    return bug(false, drawn === crashing);
  };
  const config = () => ({ on: { go: { actions: [() => Math.random(), assign({ price })] } } });
  const report = await reportOf(crashOfChild, { config });
  await expect(replayCrash(machineOf(config()), report)).rejects.toThrow("no price");
  await expect(replayCrash(machineOf(config()), report, ACTIONS)).rejects.toThrow("without runActions");
});

it("does not give an action empty bytes in place of detached ones", async () => {
  const print = ({ context }: Fields): unknown => {
    try {
      return context.bytes.slice();
    } catch {
      return bug(false);
    }
  };
  const till = machineOf(inAction(() => ({ bytes: detachedBytes() }), print));
  await expect(replayCrash(till, await crashOfChild(till, events("go")), ACTIONS)).rejects.toThrow("no price");
});

it("needs the actions of a step in which one has changed what an assign reads", async () => {
  const row = REPEATED["a change of an action that a later assign reads"] as Row;
  await expect(replayCrash(machineOf(row.config(false)), await reportOf(crashOfChild, row))).rejects.toThrow(
    "runActions",
  );
});

describe("a machine that was spawned by value", () => {
  const scale = (isFixed: boolean) => createMachine({ id: "scale", on: { go: { guard: () => bug(isFixed) > 0 } } });
  const till = (child: AnyStateMachine) =>
    machineOf({ entry: spawnChild(child, { id: "scale" }), on: { go: { actions: forwardTo("scale") } } });

  it("is found among its parent's actors", async () => {
    const report = await crashOfChild(till(scale(false)), events("go"));
    const listing = (child: AnyStateMachine) => till(child).provide({ actors: { child } });
    await expect(replayCrash(listing(scale(false)), report)).rejects.toThrow("no price");
    await replayCrash(listing(scale(true)), report);
  });

  it("can be replayed by itself", async () => {
    const report = await crashOfChild(till(scale(false)), events("go"));
    await expect(replayCrash(till(scale(true)), report)).rejects.toThrow("no onError takes");
    await expect(replayCrash(scale(false), report)).rejects.toThrow("no price");
    await replayCrash(scale(true), report);
  });
});

it("has no inner machine in the report of a machine with publicContext", async () => {
  const till = machineOf(withChild(inAssign({ code: "left-41" }, () => bug(false))));
  const report = await crashOfChild(till, events("go"), { machineOptions: { publicContext: () => ({}) } });
  expect(JSON.stringify(report)).not.toContain("left-41");
});

it("keeps only the plain and harmless fields of a failure", async () => {
  const fields = { status: 401, authToken: "Zq81", url: "postgres://shop:Zq81@db", config: { body: "Zq81" } };
  const src = fromPromise(() => Promise.reject(Object.assign(new Error("denied"), fields)));
  const text = JSON.stringify(await crashOfChild(machineOf({ invoke: { src } }), []));
  expect([text.includes('"status":401'), text.includes("Zq81")]).toEqual([true, false]);
});
