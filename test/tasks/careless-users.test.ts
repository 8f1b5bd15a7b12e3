/** Handlers that do not await, listeners that throw, and results that come faster than they are fetched. */
import { expect, onTestFinished, test, vi } from "vitest";
import { elect, memoryLog } from "../../src/index.js";
import { elections, locks, type RunningTask, tasks, workstreams } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";
import { all } from "../workstreams/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

function catchWarnings(): readonly string[] {
  const warnings: string[] = [];
  const spy = vi
    .spyOn(process, "emitWarning")
    .mockImplementation((warning) => void warnings.push((warning as Error).message));
  onTestFinished(() => spy.mockRestore());
  return warnings;
}

function careless({ progress, blocked }: RunningTask): string {
  void progress(new Map());
  void blocked({ message: "slow disk" });
  return "done";
}

test("a progress or a blocker that nobody awaited ended the process", async () => {
  const [{ world, a }, warnings] = [await hostedTree(), catchWarnings()];
  await world.settle(tasks(a).work({ careless }));
  const { result } = await world.settle(tasks(a).create({ type: "careless", id: "t" }));
  expect(await world.settle(result)).toBe("done");
  expect(warnings).toEqual([expect.stringContaining("the progress of task t was not recorded")]);
});

function touchy({ signal }: { readonly signal: AbortSignal }): Promise<void> {
  return new Promise((resolve) =>
    signal.addEventListener("abort", () => {
      resolve();
      throw new Error("oops");
    }),
  );
}

test("an abort listener that threw ended the process", async () => {
  const [{ world, a }, warnings] = [await hostedTree(), catchWarnings()];
  await world.settle(
    Promise.all([
      tasks(a).work({ touchy }),
      tasks(a).create({ type: "touchy", id: "t" }),
      workstreams(a).work({ touchy }),
      workstreams(a).open("g", { streams: [{ id: "touchy" }] }),
      workflows(a, { executors: { touchy }, drainMs: 0 }).start([{ id: "touchy" }]),
      locks(a)
        .acquire("l")
        .then((held) => void touchy(held).then(() => held.release())),
      leadBriefly(elections(a).elect("e")),
      leadBriefly(elect("e", { log: memoryLog({ clock: world.clock }), clock: world.clock })),
    ]),
  );
  await world.run(100);
  await world.end(a);
  const owners = ["a leader", "a lock", "a term", "a workstream", "step touchy", "task t"];
  expect(warnings.toSorted()).toEqual(owners.map((owner) => `an abort listener of ${owner} failed: oops`));
});

async function leadBriefly(terms: AsyncIterable<{ readonly signal: AbortSignal }>): Promise<void> {
  for await (const term of terms) return void touchy(term);
}

test("large results were forgotten before their creator could fetch them", async () => {
  const { world, a, b } = await hostedTree({ tasks: { endedMax: 2 } });
  const large = "x".repeat(2_000);
  await world.settle(tasks(a).work({ echo: ({ input }) => input }, { slots: 10 }));
  const burst = (input: string) =>
    world.settle(
      Promise.all(Array.from({ length: 10 }, async () => (await tasks(b).create({ type: "echo", input })).result)),
    );
  expect(new Set(await burst(large))).toEqual(new Set([large]));
  await world.run(10_000);
  await burst("small");
  expect(await world.settle(tasks(b).list())).toHaveLength(2);
});

test("a wait for a result ends by time or signal, and the task goes on", async () => {
  const { world, a } = await hostedTree();
  const { id, result } = await world.settle(tasks(a).create({ type: "late" }));
  await expect(world.settle(tasks(a).result(id, { timeoutMs: 50 }))).rejects.toThrow(`the end of task ${id}`);
  await expect(world.settle(tasks(a).result(id, { signal: AbortSignal.abort("no") }))).rejects.toBe("no");
  await world.settle(tasks(a).work({ late: () => 1 }));
  expect(await world.settle(result)).toBe(1);
});

test.for(ENGINES)("$name: a worker that has no task reports a blocker, and gets help", async (engine) => {
  const { world, a, b } = await hostedTree({ engine });
  const worker = await world.settle(tasks(a).work({ build: () => 1 }));
  await world.settle(tasks(b).work({ help: ({ input }) => input }, { capabilities: ["installs"] }));
  const helped = worker.blocked({ message: "no compiler", needs: ["installs"] });
  expect(await world.settle(helped)).toMatchObject({ message: "no compiler", worker: "shop.a", task: null });
  expect(await world.settle(all(tasks(b).trail({ what: "blocker." })))).toMatchObject([
    { what: "blocker.reported", worker: "shop.a" },
    { what: "blocker.resolved", worker: "shop.b" },
  ]);
});

test("create waits for a root only as long as it is told to", async () => {
  const { world, shop, a } = await hostedTree();
  world.kill(shop);
  await expect(world.settle(tasks(a).create({ type: "x" }, { timeoutMs: 50 }))).rejects.toThrow("within 50 ms");
});
