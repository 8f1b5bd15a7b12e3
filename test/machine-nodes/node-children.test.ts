/** What `nodeChildren` tells a parent's machine of its children. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, assign, createActor, createMachine, sendParent, setup, spawnChild } from "xstate";
import { z } from "zod";
import { createClient, createNode, machineAt, type Node, nodeChildren, pool } from "../../src/index.js";
import { announceSignal } from "../../src/nodes/signals.js";
import { puppet, stage } from "./stage.js";

function describeEvent({ type, id, status, reported, output }: AnyEventObject): string {
  if (type !== "node.child") return type;
  return [id, status, output ?? reported].filter((part) => part !== undefined).join(" ");
}

/** `hq` follows its children, and `heard` has a line for each event of its machine. */
function following(options: object = {}, network: object = {}, config: object = { invoke: { src: nodeChildren } }) {
  const all = stage(network);
  const heard: string[] = [];
  const events: AnyEventObject[] = [];
  const hear = ({ event }: { event: AnyEventObject }): void => {
    heard.push(describeEvent(event));
    events.push(event);
  };
  const hq = all.add("hq", {
    machine: createMachine({ on: { "*": { actions: hear } }, ...config } as never),
    ...options,
  });
  const tell = async (path: string, event: AnyEventObject, forMs = 2_000): Promise<void> => {
    machineAt(hq, path)
      .send(event)
      .catch(() => {});
    await all.world.run(forMs);
  };
  const replace = (name: string, path: string, more: object = {}): Node =>
    all.world.process(name, (here) => createNode({ path, ...here, logger: all.logger, ...more }));
  return { ...all, hq, heard, events, tell, replace };
}

/** Reports which start it is. `crash` first sends two events, in two calls. */
function worker(output: unknown = 42) {
  let starts = 0;
  const fail = (): never => {
    throw new Error("told to crash");
  };
  const machine = createMachine({
    context: () => ({ start: ++starts, count: 0 }),
    entry: sendParent({ type: "hello" }),
    initial: "on",
    states: {
      on: {
        on: {
          count: { actions: assign({ count: ({ context }) => context.count + 1 }) },
          say: { actions: sendParent({ type: "said" }) },
          finish: "finishing",
          crash: { target: "crashing", actions: sendParent({ type: "trouble" }) },
        },
      },
      finishing: { after: { 1: "over" } },
      crashing: { after: { 1: { target: "crashed", actions: sendParent({ type: "last" }) } } },
      crashed: { after: { 1: { actions: fail } } },
      over: { type: "final", entry: sendParent({ type: "bye" }) },
    },
    output: () => output,
  } as never);
  const reported = ({ context }: { context: { start: number; count: number } }): string =>
    `${context.start}/${context.count}`;
  return { machine, machineOptions: { reported } };
}

const RESTARTED = ["a up 1/0", "hello", "trouble", "last", "a down 1/0", "a up 2/0", "hello"];

describe.for<[string, (all: ReturnType<typeof following>, spec: object) => unknown, string]>([
  ["a supervised child", ({ hq }, spec) => void hq.startChild({ id: "a", ...spec } as never), "a"],
  ["a joined child", ({ add }, spec) => add("hq.a", spec), "a"],
  ["a pool's member", ({ add }, spec) => add("hq.bots.a", spec), "bots.a"],
])("%s", ([, start, id]) => {
  async function started(spec: object = worker(), network = {}) {
    const all = following({ children: [pool("bots")] }, network);
    await all.world.run(2_000);
    start(all, spec);
    await all.world.run(8_000);
    const story = (): string[] => all.heard.map((line) => line.replace(`${id} `, "a "));
    return { ...all, story };
  }

  it("is up with its first state, and done with its output after its last event", async () => {
    const { story, tell } = await started();
    await tell(`hq.${id}`, { type: "count" });
    await tell(`hq.${id}`, { type: "finish" });
    expect(story()).toEqual(["a up 1/0", "hello", "a up 1/1", "bye", "a done 42"]);
  });

  it("is down after the last events of a machine that crashes, and up with its successor's state", async () => {
    const { story, tell } = await started(worker(), { minDelayMs: 20, maxDelayMs: 20 });
    await tell(`hq.${id}`, { type: "crash" }, 10_000);
    expect(story()).toEqual(RESTARTED);
  });

  it("is up although its reported throws", async () => {
    const reported = (): never => {
      throw new Error("a bug");
    };
    const { story } = await started({ machine: createMachine({}), machineOptions: { reported } });
    expect(story()).toEqual(["a up"]);
  });

  it("delivers a large output", async () => {
    const output = { scan: "x".repeat(300_000) };
    const { events, tell } = await started(worker(output));
    await tell(`hq.${id}`, { type: "finish" });
    expect(events.at(-1)).toMatchObject({ status: "done", output });
  });

  it("is done without an output that cannot be sent", async () => {
    const { story, tell } = await started(worker(new Set([1])));
    await tell(`hq.${id}`, { type: "finish" });
    expect(story().at(-1)).toBe("a done 1/0");
  });
});

describe("a child in another process", () => {
  async function joined(options: object = {}, network: object = {}) {
    const all = following(options, network);
    const child = all.add("hq.a", worker());
    await all.world.run(5_000);
    return { ...all, child };
  }

  it("warns of an output that cannot be sent", async () => {
    const { add, world, tell, logged } = following();
    add("hq.a", worker(new Set([1])));
    await world.run(2_000);
    await tell("hq.a", { type: "finish" });
    expect(logged("machine.outputLeftOut")).toHaveLength(1);
  });

  it("is down when it is killed or stopped", async () => {
    const { world, heard, add } = await joined();
    const other = add("hq.b");
    await world.run(1_000);
    void other.stop();
    world.kill("hq.a");
    await world.run(15_000);
    expect(heard).toEqual(["a up 1/0", "hello", "b up", "b down", "a down 1/0"]);
  });

  it("never shows the state of the process that it replaces", async () => {
    const { world, heard, replace } = await joined();
    world.kill("hq.a");
    const next = replace("next", "hq.a");
    await world.run(1_000);
    next.setReported("port");
    await world.run(20_000);
    expect(heard.slice(2)).toEqual(["a down 1/0", "a up", "a up port"]);
  });

  it("is one run across a new session", async () => {
    const { world, heard, hq, add } = following({ failureDetector: { deadMs: 60_000 } });
    const sessions: string[] = [];
    hq.on("child.changed", ({ state }) => state === "opening" && sessions.push(state));
    add("hq.a", worker());
    await world.run(3_000);
    world.network.partition(["hq"], ["hq.a"]);
    await world.run(20_000);
    world.network.heal();
    await world.run(20_000);
    expect(sessions).toHaveLength(2);
    expect(heard).toEqual(["a up 1/0", "hello"]);
  });

  it("is down during a long cut, and up again before the events that have waited", async () => {
    const { world, heard, child } = await joined();
    world.network.partition(["hq"], ["hq.a"]);
    await world.run(15_000);
    void machineAt(child, "hq.a").send({ type: "say" });
    await world.run(1_000);
    world.network.heal();
    await world.run(10_000);
    expect(heard.slice(2)).toEqual(["a down 1/0", "a up 1/0", "said"]);
  });

  it("has no event of a crashed machine arrive under its successor", async () => {
    const { world, heard, child, logged } = await joined();
    world.network.partition(["hq"], ["hq.a"]);
    void machineAt(child, "hq.a").send({ type: "crash" });
    await world.run(4_000);
    world.network.heal();
    await world.run(20_000);
    expect(heard.slice(2)).toEqual(["a down 1/0", "a up 2/0", "hello"]);
    expect(logged("machine.dropped")).not.toEqual([]);
  });

  it("ends only after the events that the parent still validates", async () => {
    const { world, heard, add, replace } = following({
      machineOptions: {
        events: z.looseObject({ type: z.string() }).refine(async ({ type }) => {
          if (type === "hello") await new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 3_000));
          return true;
        }),
      },
    });
    add("hq.a", worker());
    await world.run(1_000);
    world.kill("hq.a");
    replace("next", "hq.a", { machine: createMachine({ entry: sendParent({ type: "quick" }) }) });
    await world.run(10_000);
    expect(heard).toEqual(["a up 1/0", "hello", "a down 1/0", "a up", "quick"]);
  });

  it("has its end wait for an event that the parent still validates", async () => {
    const validated = (): Promise<boolean> =>
      new Promise((resolve) => void world.clock.setTimeout(() => resolve(true), 3_000));
    const events = z.looseObject({ type: z.string() }).refine(validated);
    const { world, heard, add, logged } = following({ machineOptions: { events } });
    const child = add("hq.a", worker());
    await world.run(1_000);
    void child.stop();
    await world.run(10_000);
    expect(heard).toEqual(["a up 1/0", "hello", "a down 1/0"]);
    expect(logged("machine.dropped")).toEqual([]);
  });

  it("starts when it is listed, although an earlier process has announced itself and never come", async () => {
    const children = ({ context }: { context: { ids: string[] } }) => context.ids.map((id) => ({ id }));
    const supervision = { template: { machine: createMachine({}) } };
    const { world, add } = stage();
    const hq = add("hq", { machine: puppet({ ids: [] }), machineOptions: { children }, supervision });
    await world.run(1_000);
    world.network.cut(["hq"], ["hq.a"]);
    add("hq.a");
    await world.run(500);
    world.kill("hq.a");
    expect(hq.child("a")).toMatchObject({ link: "absent" });
    void machineAt(hq, "hq").send({ type: "step", context: { ids: ["a"] } });
    await world.run(1_000);
    expect(hq.child("a")).toMatchObject({ link: "alive" });
  });

  it.for(["signal", "drain"])("is leaving at a %s, and then down", async (how) => {
    const { world, heard, child } = await joined();
    if (how === "signal") announceSignal(child);
    else void child.drain();
    await world.run(100);
    expect(heard.at(-1)).toBe("a leaving 1/0");
    void child.stop();
    await world.run(1_000);
    expect(heard.slice(2)).toEqual(["a leaving 1/0", "a down 1/0"]);
  });

  it("comes with its first state over a network that loses half of all frames", async () => {
    const { world, heard, add } = following({}, { drop: 0.5 });
    const ids = Array.from({ length: 20 }, (_, index) => `c${index}`);
    for (const id of ids) add(`hq.${id}`, { machine: createMachine({}), machineOptions: { reported: () => "first" } });
    await world.until(() => ids.every((id) => heard.includes(`${id} up first`)), { withinMs: 120_000 });
    expect(heard.filter((line) => !line.endsWith(" first"))).toEqual([]);
  });
});

describe("an event that its parent has not taken when its sender's process is gone", () => {
  /** `hq` has a schema that lets no `said` pass until `open` is called. */
  function gated(options: object = {}) {
    let open: (isOpen: boolean) => void;
    const gate = new Promise<boolean>((resolve) => (open = resolve));
    const events = z.looseObject({ type: z.string() }).refine(async ({ type }) => type !== "said" || gate);
    return { ...following({ machineOptions: { events }, ...options }), open: () => open(true) };
  }

  it.for([
    ["no successor", false, []],
    ["a successor", true, ["bots.a up 1/0", "bots.a down 1/0", "bots.a up 1/0", "hello"]],
  ] as const)("comes before the end of a member with %s, although the pool restarts", async ([, isReplaced, next]) => {
    const { world, heard, hq, add, tell, replace, open, logged } = gated({ children: [pool("bots")] });
    add("hq.bots.a", worker());
    await world.run(2_000);
    await tell("hq.bots.a", { type: "say" }, 500);
    world.kill("hq.bots.a");
    if (isReplaced) replace("next", "hq.bots.a", worker());
    await world.run(isReplaced ? 5_000 : 12_000);
    void hq.terminateChild("bots").then(() => hq.restartChild("bots"));
    await world.run(12_000);
    open();
    await world.run(5_000);
    expect(heard).toEqual(["bots.a up 1/0", "hello", "said", "bots.a down 1/0", ...next]);
    expect(logged("machine.dropped")).toEqual([]);
  });

  it("does not make the parent's successor take the sender's successor for a crashed machine", async () => {
    const { world, hq, add, tell, replace } = gated({ shutdownTimeoutMs: 2_000 });
    add("hq.a", worker());
    await world.run(2_000);
    await tell("hq.a", { type: "crash" });
    await tell("hq.a", { type: "say" }, 500);
    world.kill("hq.a");
    const child = replace("next", "hq.a", worker());
    await world.run(5_000);
    void hq.stop();
    await world.run(4_000);
    const heard: string[] = [];
    const hear = ({ event }: { event: AnyEventObject }): void => void heard.push(describeEvent(event));
    replace("hq2", "hq", { machine: createMachine({ invoke: { src: nodeChildren }, on: { "*": { actions: hear } } }) });
    await world.run(5_000);
    void machineAt(child, "hq.a").send({ type: "finish" });
    await world.run(2_000);
    expect(heard).toEqual(["a up 1/0", "said", "hello", "bye", "a done 42"]);
  });
});

describe("an invocation", () => {
  const later = {
    initial: "deaf",
    states: {
      deaf: { on: { listen: "listening" } },
      listening: { invoke: { src: nodeChildren }, on: { rest: "deaf" } },
    },
  };

  it("begins with the children that run, and gets a declared child's earlier result once", async () => {
    const quiz = createMachine({ initial: "over", states: { over: { type: "final" } }, output: 7 });
    const { world, heard, add, tell } = following({ children: [{ id: "quiz", machine: quiz }] }, {}, later);
    add("hq.a").setReported("port");
    const gone = add("hq.b");
    await world.run(2_000);
    void gone.stop();
    await world.run(1_000);
    for (const type of ["listen", "rest", "listen"]) await tell("hq", { type });
    expect(heard.toSorted()).toEqual(["a up port", "a up port", "quiz done 7"]);
  });

  it("may be spawned inline, and then finds the children and members that are there", async () => {
    const config = { after: { 3_000: { actions: spawnChild(nodeChildren) } } };
    const { world, heard, add } = following({ children: [pool("bots")] }, {}, config);
    add("hq.a").setReported("port");
    add("hq.bots.b");
    await world.run(5_000);
    expect(heard.toSorted()).toEqual(["a up port", "bots.b up"]);
  });

  it("hears of neither clients nor pools, and of a pool's end as that of its members", async () => {
    const { world, heard, add, hq } = following({ children: [pool("bots")] });
    add("hq.bots.b");
    world.client("cli", (here) => createClient({ root: "hq", name: "cli", ...here }));
    await world.run(3_000);
    expect(hq.clients()).toHaveLength(1);
    void hq.terminateChild("bots");
    await world.run(3_000);
    expect(heard).toEqual(["bots.b up", "bots.b down"]);
  });

  it("hears nothing of the children that its own node stops", async () => {
    const { world, heard, hq } = following({ children: [{ id: "a", machine: createMachine({}) }] });
    await world.run(1_000);
    void hq.shutdownTree();
    await world.run(1_000);
    expect(heard).toEqual(["a up"]);
  });

  it("hears of each of a thousand children once", async () => {
    const listed = Array.from({ length: 1_000 }, (_, index) => ({ id: `c${index}` }));
    const supervision = { template: { machine: createMachine({}) } };
    const { world, heard } = following({ supervision, machineOptions: { children: () => listed } });
    await world.run(1_000);
    expect(heard.toSorted()).toEqual(listed.map(({ id }) => `${id} up`).toSorted());
  });

  it("fails outside a node", () => {
    const actor = createActor(setup({ actors: { nodeChildren } }).createMachine({ invoke: { src: "nodeChildren" } }));
    const errors: unknown[] = [];
    actor.subscribe({ error: (error) => errors.push(error) });
    actor.start();
    expect(errors).toMatchObject([{ code: "WRONG_STATE" }]);
  });
});
