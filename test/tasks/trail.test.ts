/** What workers ask of each other, and what whoever looks at the board learns, in virtual time. */
import { expect, test } from "vitest";
import { type Blocker, type RunningTask, type Severity, tasks, type TrailEntry } from "../../src/services.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

/** A build without a compiler. */
function build({ blocked }: RunningTask): Promise<unknown> {
  return blocked({ kind: "missing_tool", message: "no compiler", severity: "high", needs: ["installs"] });
}

async function read(trail: AsyncIterable<TrailEntry>, into: string[] = []): Promise<readonly string[]> {
  for await (const { what, task, worker, message } of trail) {
    into.push([what, task ?? worker, ...(message === undefined || message === "" ? [] : [message])].join(" "));
  }
  return into;
}

test.for(ENGINES)(
  "$name: whatever stops a worker goes to a helper at once, who is told what it is, and is remembered",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const asked: unknown[] = [];
    const help = ({ input }: RunningTask): string => {
      asked.push(input);
      return "installed";
    };
    await world.settle(tasks(a).work({ build }));
    await world.settle(tasks(b).work({ help }, { capabilities: ["installs"] }));
    const { id, result } = await world.settle(tasks(shop).create({ type: "build" }));
    expect(await world.settle(result)).toBe("installed");
    const about = {
      kind: "missing_tool",
      message: "no compiler",
      severity: "high",
      needs: { installs: true },
    } as const;
    expect(asked).toEqual([{ ...about, task: id, worker: "shop.a" } satisfies Blocker]);
    expect(await world.settle(read(tasks(shop).trail({ what: "blocker." })))).toEqual([
      `blocker.reported ${id} missing_tool (high): no compiler`,
      `blocker.resolved ${id} by shop.b`,
    ]);
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a blocker that no worker can remove is resolved by hand, by whoever hears of it",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    await world.settle(tasks(a).work({ build }));
    const { id, result } = await world.settle(tasks(shop).create({ type: "build" }));
    const orchestrate = async (): Promise<unknown> => {
      for await (const { blocker } of tasks(b).trail({ what: "blocker.reported", isLive: true })) {
        const { explanation } = await tasks(b).explain(id);
        await tasks(b).resolve(blocker ?? "", "bought");
        return explanation;
      }
      return null;
    };
    expect(await world.settle(orchestrate())).toContain("no worker in the tree handles help");
    expect(await world.settle(result)).toBe("bought");
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: who follows the trail hears of each operation once, whatever becomes of its connection, until its signal aborts",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine, leaseMs: 5_000 });
    const end = new AbortController();
    const heard: string[] = [];
    const reading = read(tasks(b).trail({ what: "task.created", isLive: true, signal: end.signal }), heard);
    const ids = ["1", "2", "3", "4"];
    for (const id of ids) {
      await world.settle(tasks(a).create({ type: "any", id }));
      if (id === "2") {
        await world.until(() => heard.length === 2);
        world.processOf(b).stop();
        await world.run(6_000);
        world.processOf(b).continue();
      }
    }
    await world.until(() => heard.length === 4);
    end.abort();
    expect(await world.settle(reading)).toEqual(ids.map((id) => `task.created ${id}`));
    expect((await world.settle(tasks(b).stats())).tasks).toMatchObject({ waiting: 4, running: 0 });
    await world.end(a, b);
    await world.end(shop);
  },
);

test("an orchestrator that starts late hears only of new blockers, and the severest is helped first", async () => {
  const { world, shop, a, b } = await hostedTree();
  const worker = await world.settle(tasks(a).work({ build }));
  const report = (severity: Severity) => worker.blocked({ message: "stuck", severity });
  const resolved = [report("low")];
  await world.run(100);
  const heard: string[] = [];
  void read(tasks(shop).trail({ what: "blocker.reported", after: "now", isLive: true }), heard);
  await world.run(100);
  resolved.push(report("critical"));
  await world.until(() => heard.length > 0);
  expect(heard).toEqual(["blocker.reported shop.a blocked (critical): stuck"]);
  const helped: Severity[] = [];
  await world.settle(tasks(b).work({ help: ({ input }: RunningTask<Blocker>) => void helped.push(input.severity) }));
  await world.settle(Promise.all(resolved));
  expect(helped).toEqual(["critical", "low"]);
});

test("a task has 16 open blockers at most", async () => {
  const { world, shop, a } = await hostedTree();
  const stuck = ({ blocked }: RunningTask): Promise<unknown> =>
    Promise.race(Array.from({ length: 17 }, () => blocked({ message: "stuck" }))).catch(
      ({ reason }: { reason: string }) => reason,
    );
  await world.settle(tasks(a).work({ stuck }));
  const { result } = await world.settle(tasks(shop).create({ type: "stuck" }));
  expect(await world.settle(result)).toBe("TOO_MANY_BLOCKERS");
});
