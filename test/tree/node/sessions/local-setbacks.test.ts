/** A supervisor with children in its own thread, in a stall, in an outage, and without its parent. */
import { describe, expect, test } from "vitest";
import { createNode, type Node, type NodeEnd, type NodeOptions, watchNode } from "../../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../../src/testing/index.js";

type Policy = NonNullable<NodeOptions["onOrphaned"]>;

function node(path: string, here: Here, options: Partial<NodeOptions> = {}): Node {
  return createNode({ path, ...here, logger: "silent", ...options });
}

function local(id: string, here: Here, options: Partial<NodeOptions> = {}) {
  return { id, start: ({ path }: { readonly path: string }) => node(path, here, options) };
}

describe("after a stall", () => {
  async function startMedia({
    isDeep = false,
    onOrphaned = "continue",
  }: { isDeep?: boolean; onOrphaned?: Policy } = {}) {
    const world = new SimulatedWorld({ seed: 3 });
    const start = world.starter((here, { path }) => node(path, here, { commands: { resize: () => true } }));
    const worker = { onOrphaned, queueMax: 20, children: [{ id: "resizer", start }] };
    const site = world.process("site", (here) => node("site", here));
    const media = world.process("media", (here) =>
      node("site.media", here, isDeep ? { onOrphaned, children: [local("photos", here, worker)] } : worker),
    );
    await world.run(8_000);
    return { world, site, media, target: isDeep ? "site.media.photos.resizer" : "site.media.resizer" };
  }

  async function outcomesOf(world: SimulatedWorld, calls: readonly Promise<unknown>[]): Promise<string[]> {
    const outcomes = calls.map((call) => call.then(String, ({ code }) => code as string));
    await world.run(35_000);
    return Promise.all(outcomes);
  }

  test.each([false, true])("more than queueMax calls from above wait for a worker (deep: %s)", async (isDeep) => {
    const { world, site, target } = await startMedia({ isDeep });
    world.host("media").pause(4_000);
    const calls = Array.from({ length: 300 }, () => site.call(target, "resize"));
    expect(new Set(await outcomesOf(world, calls))).toEqual(new Set(["true"]));
  });

  test("calls from above do not pile up while one stall follows another", async () => {
    const { world, site, target } = await startMedia();
    world.network.setFaults({ minDelayMs: 40, maxDelayMs: 40 });
    let waiting = 0;
    const call = (): Promise<unknown> => site.call(target, "resize", null, { timeoutMs: 300_000 });
    for (let stall = 0; stall < 12; stall++) {
      world.host("media").pause(2_500);
      waiting += 250;
      for (let n = 0; n < 250; n++) void Promise.allSettled([call()]).then(() => waiting--);
      await world.run(2_520);
    }
    expect(waiting).toBeLessThan(2_000);
  });

  test("only queueMax calls from the paused process itself wait", async () => {
    const { world, media, target } = await startMedia({ isDeep: true, onOrphaned: "pause" });
    world.kill("site");
    await world.run(20_000);
    const calls = Array.from({ length: 100 }, () => media.call(target, "resize"));
    const outcomes = await outcomesOf(world, calls);
    expect(outcomes.filter((code) => code === "OVERLOADED")).toHaveLength(80);
  });
});

describe("a document in an outage", () => {
  /** The boiler, and below it the burner and its valve, which gets the burner's documents. */
  async function cutOffBoiler(options: Partial<NodeOptions>, documents = ["low", "high", "high"]) {
    const world = new SimulatedWorld({ seed: 2 });
    const taken: string[] = [];
    const burners: Node[] = [];
    const listening = (id: string, here: Here, own: Partial<NodeOptions> = {}) => ({
      id,
      start: ({ path }: { readonly path: string }) => {
        const child = node(path, here, own);
        child.on("sync.received", ({ document }) => void taken.push(`${id} ${document as string}`));
        if (id === "burner") burners.push(child);
        return child;
      },
    });
    const build = (here: Here): Node => {
      const children = [listening("burner", here, { children: [listening("valve", here)] })];
      return node("plant.boiler", here, { ...options, children });
    };
    world.process("plant", (here) => node("plant", here));
    const boiler = world.process("old", build);
    await world.run(5_000);
    world.host("old").disconnect();
    for (const document of documents) {
      boiler.synchronize(document);
      burners[0]?.synchronize(document);
      await world.run(500);
    }
    return { world, boiler, taken, build };
  }

  test.each<Policy>(["pause", "stop"])("waits below %s, and only the latest arrives", async (onOrphaned) => {
    const { world, boiler, taken } = await cutOffBoiler({ onOrphaned });
    expect(taken).toEqual([]);
    world.host("old").reconnect();
    await world.run(3_000);
    expect(taken.toSorted()).toEqual(["burner high", "valve high"]);
    expect(boiler.child("burner")?.status?.syncVersion).toBe(3);
  });

  test.each<Policy>(["pause", "stop"])("does not wait below %s long after the outage", async (onOrphaned) => {
    const { world, boiler, taken } = await cutOffBoiler({ onOrphaned }, []);
    world.network.setFaults({ minDelayMs: 100, maxDelayMs: 100 });
    world.host("old").reconnect();
    await world.run(60_000);
    for (const document of ["purge", "ignite"]) {
      boiler.synchronize(document);
      await world.run(60);
    }
    expect(taken).toEqual(["burner purge", "burner ignite"]);
  });

  test("never arrives in a pausing process that was replaced", async () => {
    const { world, taken, build } = await cutOffBoiler({ onOrphaned: "pause" });
    await world.run(15_000);
    world.process("new", build);
    await world.run(5_000);
    world.host("old").reconnect();
    await world.run(20_000);
    expect(world.node("old").state).toBe("DISCONNECTED");
    expect(taken).toEqual([]);
  });

  test.each<Partial<NodeOptions>>([{}, { autonomous: true }])("arrives at once below %j", async (options) => {
    const { taken } = await cutOffBoiler(options);
    expect(taken).toEqual(expect.arrayContaining(["burner low", "burner high", "valve low", "valve high"]));
  });
});

describe("a supervisor whose parent has died", () => {
  async function startLine() {
    const world = new SimulatedWorld({ seed: 1 });
    const fast = { detection: "fast" } as const;
    const startRoot = (): Node => world.process("line", (here) => node("line", here, fast));
    startRoot();
    world.process("press", (here) => node("line.press", here, { ...fast, children: [local("motor", here, fast)] }));
    await world.run(3_000);
    return { world, startRoot };
  }

  test("is reported as ended only when it ends", async () => {
    const { world } = await startLine();
    const { transport, clock } = world.network.host("panel");
    const ends: NodeEnd[] = [];
    void watchNode({ transport, clock, path: "line.press", silenceMs: 4_000 }).ended.then((end) => ends.push(end));
    await world.run(2_000);
    world.kill("line");
    await world.run(120_000);
    expect(ends).toEqual([]);
    world.kill("press");
    await world.run(20_000);
    expect(ends).toMatchObject([{ reason: "silent" }]);
  });

  test("publishes signs of life only until it has a parent again", async () => {
    const { world, startRoot } = await startLine();
    const { transport } = world.network.host("panel");
    let signs = 0;
    transport.subscribe(`ft.${transport.tree}.all.line.press`, () => void signs++);
    const signsIn = async (ms: number): Promise<number> => {
      signs = 0;
      await world.run(ms);
      return signs;
    };
    expect(await signsIn(20_000)).toBe(0);
    world.kill("line");
    expect(await signsIn(20_000)).toBeGreaterThan(10);
    startRoot();
    await world.run(10_000);
    expect(await signsIn(20_000)).toBe(0);
  });
});
