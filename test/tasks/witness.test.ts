/** The trail as a record: it outlives the log's history, is exported, and reaches a sink. */
import { expect, onTestFinished, test, vi } from "vitest";
import { elect } from "../../src/index.js";
import { hosting, tasks, type TrailEntry } from "../../src/services.js";
import { forever, World } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

async function all<Item>(items: AsyncIterable<Item>): Promise<readonly Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

test.for(ENGINES)(
  "$name: a later host exports what happened to forgotten tasks, many snapshots ago",
  async (engine) => {
    const world = new World();
    const log = await engine.open(world);
    const election = elect("shop", { log, clock: world.clock, snapshotEvery: 5 });
    const { value: term } = await world.settle(election.next());
    expect.assert(term !== undefined);
    const first = world.node({ path: "shop", ...hosting(term, { tasks: { endedMax: 1 } }) });
    await world.settle(first.start());
    await world.settle(tasks(first).work({ t: () => 1 }));
    const ids = Array.from({ length: 30 }, (_, place) => `${place}`);
    for (const id of ids)
      await world.settle(
        tasks(first)
          .create({ type: "t", id })
          .then(({ result }) => result),
      );
    await world.end(first);
    await world.settle(election.close());
    const second = world.node({ path: "shop", ...hosting(log) });
    await world.settle(second.start());
    expect(await world.failure(tasks(second).explain("0"))).toMatchObject({ reason: "UNKNOWN_TASK" });
    const text = (await world.settle(all(tasks(second).exportTrail({ what: "task." })))).join("");
    const entries = text
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as TrailEntry);
    const steps = ["task.created", "task.claimed", "task.completed"];
    expect(entries).toMatchObject(
      ids.flatMap((task) => steps.map((what) => ({ what, task, by: "shop", atMs: expect.any(Number) }))),
    );
    await world.end(second);
  },
);

test.for(ENGINES)("$name: a sink gets again what it failed at, and its successor what it died at", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const warning = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warning.mockRestore());
  const got: unknown[] = [];
  const sink = async (entries: readonly TrailEntry[]): Promise<void> => {
    if (got.push(...entries.map(({ task }) => task)) === 1) throw new Error("disk full");
    if (got.length === 3) await forever();
  };
  await world.settle(tasks(a).witness(sink, { name: "audit" }));
  for (const id of [1, 2]) {
    await world.settle(tasks(shop).create({ type: "t", id: `${id}` }));
    await world.until(() => got.length === id + 1);
  }
  world.kill(a);
  const successor = await world.settle(tasks(b).witness(sink, { name: "audit" }));
  await world.settle(
    tasks(shop)
      .create({ type: "t", id: "3" })
      .then(() => successor.close()),
  );
  expect(got).toEqual(["1", "1", "2", "2", "3"]);
  expect(String(warning.mock.calls[0]?.[0])).toMatch(/the audit log subscriber audit failed.*disk full/);
  await world.end(b);
  await world.end(shop);
});

test("the trail is kept by count and by age, and a reader hears what it has missed", async () => {
  const { world, shop, a, b } = await hostedTree({ tasks: { trailMax: 2, trailMs: 5_000 } });
  const read = (after = 0) => world.settle(all(tasks(b).trail({ after })));
  await world.settle(tasks(a).create({ type: "t" }));
  const [first] = await read();
  for (const id of "2345") await world.settle(tasks(a).create({ type: "t", id }));
  const lost = { what: "trail.lost", message: expect.stringMatching(/^2 entries/) };
  expect(await read(first?.number)).toMatchObject([lost, { task: "4" }, { task: "5" }]);
  await world.run(5_001);
  expect(await read()).toEqual([]);
  await world.end(a, b);
  await world.end(shop);
});
