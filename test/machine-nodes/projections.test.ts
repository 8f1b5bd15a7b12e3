/** `children`, `document`, `reported` and `trouble` as functions of a machine's snapshot. */
import { describe, expect, it, vi } from "vitest";
import { type AnyEventObject, createMachine } from "xstate";
import { createNode, machineAt, type MachineOptions, memoryTransport } from "../../src/index.js";
import { runtimeOf } from "../../src/node-api/runtime-of.js";
import { puppet, stage } from "./stage.js";

/** `hq` lists `context.list`. Its children crash while their args are in `broken`, and finish at the event `finish`. */
async function lister(machineOptions: MachineOptions = {}, options = {}) {
  const all = stage();
  const lives: string[] = [];
  const broken = new Set<unknown>();
  const note = (what: string) => (args: { context: { name: string } }) =>
    void lives.push(`${what} ${args.context.name}`);
  const assertWorking = ({ context }: { context: { name: string } }): void => {
    if (broken.has(context.name)) throw new Error("no signal");
  };
  const machine = createMachine({
    context: ({ input }: { input: string }) => ({ name: input }),
    entry: [assertWorking, note("start")],
    initial: "on",
    states: { on: { on: { finish: "off", ping: { actions: note("ping") } } }, off: { type: "final" } },
  } as never);
  const hq = all.add("hq", {
    machine: puppet({ list: [] }),
    machineOptions: { children: ({ context }) => context.list, ...machineOptions },
    supervision: { template: { machine } },
    ...options,
  });
  await all.world.run(1_000);
  const send = async (event: AnyEventObject, forMs = 1_000): Promise<void> => {
    machineAt(hq, "hq")
      .send(event)
      .catch(() => {});
    await all.world.run(forMs);
  };
  const list = (entries: unknown, forMs?: number) => send({ type: "step", context: { list: entries } }, forMs);
  const running = (): string[] => hq.whichChildren().flatMap(({ id, state }) => (state === "running" ? [id] : []));
  return { ...all, hq, lives, broken, send, list, running };
}

const named = (...ids: string[]) => ids.map((id) => ({ id, args: id }));

describe("children", () => {
  it("starts the missing, stops the others, and leaves the rest and those of startChild alone", async () => {
    const { world, hq, lives, list, running } = await lister();
    void hq.startChild({ id: "own", args: "own" });
    await world.run(100);
    await list(named("a", "b"));
    await list(named("b", "c"));
    expect(running()).toEqual(["own", "b", "c"]);
    expect(lives).toEqual(["start own", "start a", "start b", "start c"]);
  });

  it("does not degrade the node by a first start", async () => {
    const { hq, list } = await lister();
    const states: string[] = [];
    hq.on("state.changed", ({ state }) => states.push(state));
    await list(named("a", "b"));
    expect(states).toEqual([]);
  });

  it("gives the events of a step that changes a child's args to the successor", async () => {
    const { lives, list, send } = await lister();
    await list([{ id: "a", args: "first" }]);
    await send({ type: "step", context: { list: [{ id: "a", args: "second" }] }, to: "a", events: [{ type: "ping" }] });
    expect(lives).toEqual(["start first", "start second", "ping second"]);
  });

  it("gives the events of a step that replaces a finished child to the successor", async () => {
    const { lives, list, send } = await lister();
    await list([{ id: "a", args: "first" }]);
    await send({ type: "step", to: "a", events: [{ type: "finish" }] });
    await send({ type: "step", context: { list: [{ id: "a", args: "second" }] }, to: "a", events: [{ type: "ping" }] });
    expect(lives).toEqual(["start first", "start second", "ping second"]);
  });

  it("gives a child the events of the step that removes it", async () => {
    const { lives, list, send, running } = await lister();
    await list(named("a"));
    await send({ type: "step", context: { list: [] }, to: "a", events: [{ type: "ping" }] });
    expect(lives).toEqual(["start a", "ping a"]);
    expect(running()).toEqual([]);
  });

  it("leaves a finished child down until it is listed again", async () => {
    const { list, send, running } = await lister();
    await list(named("a"));
    await send({ type: "step", to: "a", events: [{ type: "finish" }] });
    await list(named("a", "b"));
    expect(running()).toEqual(["b"]);
    await list(named("b"));
    await list(named("a", "b"));
    expect(running()).toEqual(["b", "a"]);
  });

  it("ends with a machine that crashes", async () => {
    const { hq, list, send } = await lister();
    await list(named("a"));
    await send({ type: "crash" }, 10_000);
    expect(hq.state).toBe("SYNCHRONIZED");
    expect(hq.whichChildren()).toEqual([]);
  });

  it("run again after the node has failed and recovered", async () => {
    const { world, hq, list, running } = await lister();
    await list(named("a"));
    hq.fail("a fault");
    await world.run(10_000);
    expect(running()).toEqual(["a"]);
  });

  it("lets a child rest that keeps crashing, which is a trouble until it runs stably", async () => {
    const { world, hq, broken, lives, list, running } = await lister({}, { recoveryTimeoutMs: 10_000 });
    broken.add("bad");
    await list(named("good", "bad"), 100_000);
    expect(hq.health).toMatchObject({
      ready: true,
      trouble: expect.stringMatching(/child bad keeps crashing.*no signal/),
    });
    broken.clear();
    await world.run(45_000);
    expect(hq.health).not.toHaveProperty("trouble");
    expect(running()).toEqual(["good", "bad"]);
    expect(lives).toEqual(["start good", "start bad"]);
  });

  it("forgets the trouble of a resting child that is no longer listed", async () => {
    const { hq, broken, list } = await lister();
    broken.add("bad");
    await list(named("bad"), 20_000);
    expect(hq.health).toHaveProperty("trouble");
    await list([], 2_000);
    expect(hq.health).not.toHaveProperty("trouble");
  });

  it.each([
    [{ id: "BRK.B" }, /child.id must be 1 to 64 characters.*BRK\.B/],
    [{ args: 1 }, /child.id must be/],
    [{ id: "x", input: 1 }, /input/],
    [{ id: "a", args: "other" }, /listed once/],
    ["x", /child must be an object/],
    [null, /child must be an object/],
  ])("makes the entry %j a trouble, and starts the others", async (entry, text) => {
    const { hq, list, running, logged } = await lister();
    await list([...named("a"), entry, ...named("b")], 5_000);
    expect(running()).toEqual(["a", "b"]);
    expect(hq.health.trouble).toMatch(text);
    expect(logged("user.failed")).toHaveLength(1);
    await list(named("a"), 2_000);
    expect(hq.health).not.toHaveProperty("trouble");
  });

  it("keeps the children while the function returns no list", async () => {
    const { hq, list, running } = await lister({ children: ({ context }) => context.list ?? undefined });
    await list(named("a"));
    await list(null, 5_000);
    expect(running()).toEqual(["a"]);
    expect(hq.health.trouble).toMatch(/machineOptions.children failed/);
  });

  it("starts an entry whose id was taken once that child has gone", async () => {
    const { world, hq, lives, list } = await lister();
    void hq.startChild({ id: "a", args: "own" });
    await list(named("a"));
    void hq.terminateChild("a");
    await world.run(1_000);
    expect(lives).toEqual(["start own", "start a"]);
  });

  it("needs a template, also further down", () => {
    const child = { id: "a", machine: puppet(), machineOptions: { children: () => [] } };
    const create = () => createNode({ path: "hq", transport: memoryTransport(), children: [child] });
    expect(create).toThrow(/supervision.template must be given where machineOptions.children is/);
  });
});

describe("document", () => {
  async function publisher(document: NonNullable<MachineOptions["document"]>) {
    const { world, add } = stage();
    const hq = add("hq", { machine: puppet(), machineOptions: { document } });
    const got: string[] = [];
    const join = (id: string): void =>
      void add(`hq.${id}`).on("sync.received", (sync) => got.push(`${id} ${JSON.stringify(sync.document)}`));
    const set = async (context: object): Promise<string[]> => {
      void machineAt(hq, "hq").send({ type: "step", context });
      await world.run(5_000);
      return got.splice(0).toSorted();
    };
    join("a");
    join("b");
    await world.run(2_000);
    return { hq, join, set };
  }

  it("sends only changed documents, and none for undefined", async () => {
    const { set } = await publisher(({ context }) => context.plan ?? undefined);
    expect(await set({ plan: [1] })).toEqual(["a [1]", "b [1]"]);
    expect(await set({ plan: [1] })).toEqual([]);
    expect(await set({ plan: null })).toEqual([]);
  });

  it("gives each child its own, and leaves one its document while that is undefined", async () => {
    const { join, set } = await publisher(
      ({ context }) =>
        (id: string) =>
          context.plan?.[id],
    );
    expect(await set({ plan: { a: 1, c: 3 } })).toEqual(["a 1"]);
    expect(await set({ plan: { b: 2, c: 3 } })).toEqual(["b 2"]);
    join("c");
    expect(await set({})).toEqual(["c 3"]);
    expect(await set({ plan: { a: 4, b: 2, c: 3 } })).toContain("a 4");
  });

  it("encodes a child's own only when it has changed, also in place", async () => {
    const hands: Record<string, { cards: string[]; note?: undefined }> = {
      a: { cards: ["two"] },
      b: { cards: ["king"], note: undefined },
    };
    const { hq, set } = await publisher(() => (id: string) => hands[id]);
    await set({});
    const fitting = vi.spyOn(runtimeOf(hq).core, "fitting");
    hands["a"]?.cards.push("ace");
    expect(await set({ dealt: 1 })).toEqual(['a {"cards":["two","ace"]}']);
    const encoded = fitting.mock.calls.map(([bytes]) => Buffer.from(bytes).toString()).join();
    expect(encoded).toContain("ace");
    expect(encoded).not.toContain("king");
  });

  it("serves the other children if the function throws for one", async () => {
    const { hq, set } = await publisher(
      ({ context }) =>
        (id: string) =>
          context.plan && context.plan[id].price,
    );
    expect(await set({ plan: { b: { price: 2 } } })).toEqual(["b 2"]);
    expect(hq.health.trouble).toMatch(/machineOptions.document failed/);
  });
});

it("reported rolls the children's states up, and runs once for the steps of an iteration", async () => {
  const { world, add } = stage();
  let runs = 0;
  const reported: MachineOptions["reported"] = ({ context }, children) => (runs++, [context.n, children]);
  const hq = add("hq");
  const site = add("hq.site", { machine: puppet({ n: 0 }), machineOptions: { reported } });
  add("hq.site.till").setReported("open");
  await world.run(5_000);
  const before = runs;
  for (const n of [1, 2, 3]) void machineAt(site, "hq.site").send({ type: "step", context: { n } });
  await world.run(1_000);
  expect(hq.child("site")?.reported).toEqual([3, [{ id: "till", link: "alive", reported: "open" }]]);
  expect(runs - before).toBe(1);
});

describe("a trouble", () => {
  async function troubled() {
    const { world, add, logged } = stage();
    const hq = add("hq");
    add("hq.region");
    const site = add("hq.region.site");
    await world.run(5_000);
    const set = async (reason: string | null, forMs: number): Promise<string | undefined> => {
      site.setTrouble(reason);
      await world.run(forMs);
      return hq.health.trouble;
    };
    return { world, hq, site, set, logged };
  }

  it("shows at the root after 3 s, clears after 1 s, and leaves all ready", async () => {
    const { hq, site, set, logged } = await troubled();
    expect(await set("no stream", 2_900)).toBeUndefined();
    expect(await set("no stream", 1_000)).toBe("hq.region.site: no stream");
    expect([hq.health.ready, site.health.ready, site.state]).toEqual([true, true, "SYNCHRONIZED"]);
    expect(await set(null, 900)).toBeDefined();
    expect(await set(null, 1_000)).toBeUndefined();
    const events = ["node.troubled", "child.troubled", "node.untroubled", "child.untroubled"];
    expect(events.map((event) => logged(event).length)).toEqual([1, 1, 1, 1]);
  });

  it("shows nowhere if it is short, but does if it keeps coming back", async () => {
    const { set, logged } = await troubled();
    await set("no stream", 2_000);
    await set(null, 10_000);
    expect(logged("node.troubled")).toEqual([]);
    for (let round = 0; round < 10; round++) {
      await set(null, 300);
      await set("no stream", 700);
    }
    expect(logged("node.troubled")).toHaveLength(1);
  });

  it("is cut, and loses its secrets", async () => {
    const { set } = await troubled();
    const shown = await set(`cannot reach postgres://app:hunter2@db/x ${"x".repeat(5_000)}`, 5_000);
    expect(shown).toContain("cannot reach");
    expect(shown).not.toContain("hunter2");
    expect(shown?.length).toBeLessThan(250);
  });

  it("ends with its node", async () => {
    const { world, hq, set } = await troubled();
    await set("no stream", 5_000);
    world.kill("hq.region.site");
    await world.run(30_000);
    expect(hq.health).not.toHaveProperty("trouble");
  });

  it("follows the machine", async () => {
    const { hq, send } = await lister({ trouble: ({ context }) => context.why ?? null });
    await send({ type: "step", context: { why: "no stream" } }, 4_000);
    expect(hq.health.trouble).toBe("hq: no stream");
    await send({ type: "step", context: { why: 7 } }, 100);
    expect(hq.health.trouble).toMatch(/^hq: machineOptions.trouble failed: its result must be a string or null/);
  });
});

const rejecting = (): Promise<never> => Promise.reject(new Error("no database"));

it.each<[string, object]>([
  ["children", { children: rejecting }],
  ["document", { document: rejecting }],
  ["document", { document: () => rejecting }],
  ["reported", { reported: rejecting }],
  ["trouble", { trouble: rejecting }],
])("an async function for %s is a trouble, and its rejection is handled", async (name, machineOptions) => {
  const { hq, list } = await lister(machineOptions);
  await list([{ id: "a" }], 5_000);
  expect(hq.health.trouble).toMatch(new RegExp(`machineOptions.${name} failed: .*remove async`));
});

it("replaces a child whose args never compare equal only after a step of the machine", async () => {
  const { world, lives } = await lister({ children: () => [{ id: "a", args: () => "a new function" }] });
  await world.run(5_000);
  expect(lives).toHaveLength(1);
});
