/** pg-boss's flows and DBOS as peers. Of their types only what is used, since they are not there until they are installed. */
import { requirePeer } from "./moleculer.js";

type Stages = readonly (readonly string[])[];

/** Runs steps that do nothing, each after all of the stage before; resolves when the end of the last one is written. */
export type RunStages = (stages: Stages) => Promise<unknown>;

interface Boss {
  start(): Promise<unknown>;
  createQueue(name: string): Promise<void>;
  flow(jobs: readonly object[]): Promise<unknown>;
  fetch(
    name: string,
    options: object,
  ): Promise<readonly { readonly id: string; readonly data: { readonly ends: number } }[]>;
  complete(name: string, ids: readonly string[], output: object): Promise<unknown>;
  resolveFlow(): Promise<void>;
}

export async function openPgBoss(connectionString: string): Promise<RunStages> {
  const { PgBoss } = requirePeer("pg-boss") as { readonly PgBoss: new (options: object) => Boss };
  const boss = new PgBoss({ connectionString, schedule: false });
  await boss.start();
  await boss.createQueue("steps");
  const waiting = new Map<number, () => void>();
  let [runs, isWorking] = [0, false];
  const work = async (): Promise<void> => {
    for (isWorking = true; waiting.size > 0; await boss.resolveFlow()) {
      const jobs = await boss.fetch("steps", { batchSize: 1_000 });
      if (jobs.length > 0)
        await boss.complete(
          "steps",
          jobs.map(({ id }) => id),
          { value: 1 },
        );
      for (const { data } of jobs) waiting.get(data.ends)?.();
    }
    isWorking = false;
  };
  return async (stages) => {
    const run = ++runs;
    const ended = new Promise<void>((resolve) => waiting.set(run, resolve));
    const toJob = (ref: string, place: number) => ({
      ref,
      name: "steps",
      dependsOn: stages[place - 1] ?? [],
      data: { ends: place === stages.length - 1 ? run : 0 },
    });
    await boss.flow(stages.flatMap((refs, place) => refs.map((ref) => toJob(ref, place))));
    if (!isWorking) void work();
    await ended;
    waiting.delete(run);
  };
}

interface Dbos {
  setConfig(config: object): void;
  launch(): Promise<void>;
  registerWorkflow(workflow: RunStages, options: object): RunStages;
  runStep(step: () => Promise<unknown>, options: object): Promise<unknown>;
  registerQueue(name: string, options: object): Promise<unknown>;
  startWorkflow(
    workflow: RunStages,
    options: object,
  ): (stages: Stages) => Promise<{ getResult(options: object): Promise<unknown> }>;
  shutdown(): Promise<void>;
}

export async function openDbos(
  connectionString: string,
  step: () => Promise<unknown> = async () => 1,
): Promise<RunStages> {
  const { DBOS } = requirePeer("@dbos-inc/dbos-sdk") as { readonly DBOS: Dbos };
  const workflow: RunStages = async (stages) => {
    for (const names of stages) await Promise.all(names.map((name) => DBOS.runStep(step, { name })));
  };
  const run = DBOS.registerWorkflow(workflow, { name: "stages" });
  DBOS.setConfig({ name: "bench", systemDatabaseUrl: connectionString, logLevel: "error" });
  await DBOS.launch();
  return run;
}

/** DBOS polls its queues, and the results of queued workflows, once a second by default. */
const DBOS_POLL_MS = 10;

/** Runs a workflow with one step through a queue, under the given id. */
export async function openDbosQueue(
  connectionString: string,
): Promise<AsyncDisposable & { run(id: string): Promise<unknown> }> {
  const { DBOS } = requirePeer("@dbos-inc/dbos-sdk") as { readonly DBOS: Dbos };
  const workflow = await openDbos(connectionString);
  await DBOS.registerQueue("steps", { minPollingIntervalMs: DBOS_POLL_MS });
  return {
    run: async (workflowID) => {
      const handle = await DBOS.startWorkflow(workflow, { workflowID, queueName: "steps" })([["step"]]);
      return await handle.getResult({ pollingIntervalMs: 10 * DBOS_POLL_MS });
    },
    [Symbol.asyncDispose]: () => DBOS.shutdown(),
  };
}
