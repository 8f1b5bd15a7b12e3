/** Creators and workers, in another process than the board. */
import { type ClaimedTask, type RunningTask, type Tasks, tasks, type TaskWorker } from "fractal-tree/services";
import { child, connected, repeated, type Run, type Setting, several } from "../agreement/setting.js";
import { contend, CONTENDERS, Flow, FLOWING, INPUT, latencies, nap, overhead, timed, WORKERS } from "./loads.js";

/** Of a node with a connection of its own. */
async function boardOf(id: string, setting: Setting): Promise<Tasks> {
  return tasks(await child(id, await connected(setting)));
}

/** The workers take turns; only `claim` is timed. In the tree "many" there are 10,000. */
export async function claiming(setting: Setting): Promise<Run> {
  const board = await boardOf("claimer", setting);
  const register = (place: number) => board.work({}, { types: ["claim"], capabilities: { zone: place % 10 } });
  const workers = await several(setting.tree === "many" && setting.length !== "smoke" ? 10_000 : WORKERS, register);
  let turn = 0;
  const measure = async (inFlight: number) => {
    const created = await several(setting.operations ?? 1_500, () => board.create({ type: "claim", input: INPUT }));
    const tookMs: number[] = [];
    const claim = async ({ id }: { readonly id: string }): Promise<ClaimedTask> => {
      const sinceMs = performance.now();
      const task = await (workers[turn++ % workers.length] as TaskWorker).claim(id);
      tookMs.push(performance.now() - sinceMs);
      return task as ClaimedTask;
    };
    while (created.length > 0) {
      const claimed: ClaimedTask[] = [];
      while (claimed.length < WORKERS && created.length > 0)
        claimed.push(...(await Promise.all(created.splice(0, inFlight).map(claim))));
      await Promise.all(claimed.map((task) => task.complete()));
    }
    return latencies(`${inFlight} in flight`, tookMs);
  };
  return async () => [...(await measure(1)), ...(await measure(WORKERS))];
}

export async function flowing(setting: Setting): Promise<Run> {
  const [creator, crew, flow] = [await boardOf("creator", setting), await boardOf("crew", setting), new Flow()];
  await several(WORKERS, () => crew.work({ flow: () => 1 }));
  const create = async (): Promise<void> =>
    void (await creator.create({ type: "flow", input: INPUT })).result.then(flow.completed);
  return () => flow.measure(setting.operations ?? FLOWING, (count) => several(count, create));
}

export async function contending(setting: Setting): Promise<Run> {
  const total = setting.operations ?? 2_400;
  const boards = await several(CONTENDERS, (place) => boardOf(`contender${place}`, setting));
  const workers = await Promise.all(boards.map((board) => board.work({}, { types: ["contended"], slots: total })));
  return async () => {
    await several(total, () => (boards[0] as Tasks).create({ type: "contended" }));
    const claimed: ClaimedTask[] = [];
    const keep = (task: ClaimedTask): string => (claimed[claimed.length] = task).id;
    const readings = await contend(
      total,
      workers.map((worker) => () => worker.next().then(keep)),
    );
    await Promise.all(claimed.map((task) => task.complete()));
    return readings;
  };
}

export async function telling(setting: Setting): Promise<Run> {
  const [boss, hand] = [await boardOf("boss", setting), await boardOf("hand", setting)];
  let blockedAtMs = 0;
  const stuck = ({ blocked }: RunningTask): Promise<unknown> => {
    blockedAtMs = performance.now();
    return blocked({ message: "no compiler" });
  };
  const { id } = await hand.work({ since: ({ input }) => performance.now() - Number(input), stuck });
  const orchestrate = async (): Promise<void> => {
    for await (const { blocker } of boss.trail({ what: "blocker.reported", isLive: true })) {
      if (blocker !== undefined) void boss.resolve(blocker, performance.now() - blockedAtMs);
    }
  };
  void orchestrate();
  const times = (type: string) =>
    repeated(
      setting.operations ?? 250,
      async () => (await boss.push<number>(id, { type, input: performance.now() })).result,
    );
  return async () => [
    ...latencies("push to handler", await times("since")),
    ...latencies("blocker to orchestrator", await times("stuck")),
  ];
}

/** From the first creation to the last result, beside the same waits in sixteen plain loops. */
export async function working(setting: Setting): Promise<Run> {
  const [boss, crew] = [await boardOf("planner", setting), await boardOf("sleepers", setting)];
  const rounds = Math.ceil((setting.operations ?? 1_600) / 16);
  await several(16, () => crew.work({ nap }));
  await several(16, () => crew.work({ prefetched: nap }, { prefetch: 2 }));
  return async () => {
    const plainMs = await timed(() => several(16, () => repeated(rounds, nap)));
    const measure = async (type: string, label: string) => {
      const boardMs = await timed(() => several(16 * rounds, async () => (await boss.create({ type })).result));
      return overhead(label, boardMs / plainMs);
    };
    return [await measure("nap", "overhead"), await measure("prefetched", "prefetch 2, overhead")];
  };
}
