/** One replica, and what the benchmark can ask of it. A replica makes its own calls, as one that serves HTTP does. */
import { randomUUID } from "node:crypto";
import { sharedNowMs } from "../../test/chaos/records.js";
import { actorIds, type Load, sendEvents, type Sent } from "../actors/load.js";
import { ADD } from "../actors/order.js";
import type { JobQueue } from "../peers/job-queues.js";
import { runsFeeds } from "./feeds.js";
import { chain, endless, type Execution, job, order, type ShopSettings, startShop } from "./shop.js";
import { type Pauses, SteadyCalls } from "./steady-calls.js";
import { runsJobs } from "./throughput.js";

export type Replica = Awaited<ReturnType<typeof openReplica>>;

export type ByCall<Value> = Readonly<Record<"events" | "tasks" | "runs", Value>>;

export async function openReplica(settings: ShopSettings) {
  const executions: Execution[] = [];
  const app = await startShop(settings, (execution) => executions.push(execution));
  const orders = app.actors.of(order);
  const own = (actor: string): string => `${settings.id}-${actor}`;
  const runTask = async (): Promise<void> => (await app.tasks.create(job, { n: 1 })).result;
  const runChain = (): Promise<unknown> => app.workflows.run(chain.name);
  const hasTask = async (state: "waiting" | "running"): Promise<boolean> =>
    (await app.tasks.list({ state, limit: 1 })).length > 0;
  let lastEnqueued: { readonly result: Promise<void> } | undefined;
  const lockGrants: number[] = [];
  let actors: readonly string[] = [];
  let steady: ByCall<SteadyCalls> | null = null;

  const queueWith = (optionsOf: () => { readonly id?: string }): JobQueue => ({
    enqueue: async (inputs) => {
      const created = await Promise.all(inputs.map((input) => app.tasks.create(job, input, optionsOf())));
      lastEnqueued = created.at(-1);
    },
    lastEnded: async () => await lastEnqueued?.result,
    isEmpty: async () => !(await hasTask("waiting")) && !(await hasTask("running")),
  });

  const stopCalls = async (): Promise<ByCall<Pauses>> => {
    if (steady === null) throw new Error("the replica makes no calls");
    const [events, tasks, runs] = await Promise.all([steady.events.stop(), steady.tasks.stop(), steady.runs.stop()]);
    return { events, tasks, runs };
  };

  return {
    status: async () => ({
      pid: process.pid,
      isRoot: app.isRoot,
      executions: executions.map(({ startedAtMs, signal }) => ({ startedAtMs, isAborted: signal.aborted })),
    }),
    /** Creates the actors to which this replica sends, for so many events in flight. They are spread over all shards. */
    createActors: async (inFlight: number): Promise<void> => {
      actors = actorIds(inFlight).map(own);
      await Promise.all(actors.map((id) => orders.create(id)));
    },
    sendEvents: (load: Load): Promise<Sent> =>
      sendEvents((actor, idempotencyKey) => orders.send(own(actor), ADD, { idempotencyKey }), load),
    runTasks: (load: Load): Promise<Sent> => sendEvents(runTask, load),
    runWorkflows: (load: Load): Promise<Sent> => sendEvents(runChain, load),
    ...runsJobs(queueWith(() => ({}))),
    enqueueWithIds: runsJobs(queueWith(() => ({ id: randomUUID() }))).enqueue,
    startEndlessTask: async (): Promise<void> => {
      await app.tasks.create(endless, null, { prefers: [settings.id] });
    },
    /** Does not wait for the lock, and never releases it. */
    requestLock: async (): Promise<void> => {
      app.locks.acquire("till").then(
        () => lockGrants.push(sharedNowMs()),
        () => {},
      );
    },
    /** When this replica got the lock. */
    lockGrants: async (): Promise<readonly number[]> => lockGrants,
    startCalls: async (perSecond: ByCall<number>): Promise<void> => {
      steady = {
        events: new SteadyCalls(perSecond.events, (n) => orders.send(actors[n % actors.length] as string, ADD)),
        tasks: new SteadyCalls(perSecond.tasks, runTask),
        runs: new SteadyCalls(perSecond.runs, runChain),
      };
    },
    stopCalls,
    ...runsFeeds(app),
    stop: async (timeoutMs?: number): Promise<void> => {
      for (const calls of Object.values(steady ?? {})) void calls.stop();
      await app.stop(timeoutMs === undefined ? {} : { timeoutMs });
    },
  };
}
