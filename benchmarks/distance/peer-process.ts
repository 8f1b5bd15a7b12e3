/** Another product, as producer and worker. It has its default settings, but pg-boss is woken by notifications. */
import { EventEmitter, once } from "node:events";
import { serveParent } from "../app/remote.js";
import { CHAIN } from "../app/throughput.js";
import { programInput } from "../harness/child-process.js";
import type { Boss, Graphile, JobInput } from "../peers/job-queues.js";
import { requirePeer } from "../peers/moleculer.js";
import { openDbos } from "../peers/workflow-engines.js";
import type { PeerProcess } from "./peers.js";
import { type Sampling, shortestMs, steadyMs, timeOf } from "./stage.js";

/** Enqueues a job, or runs the workflow. */
type Submit = (input: JobInput) => Promise<unknown>;
type Open = (connectionString: string) => Promise<Submit>;

const { peer, sampling } = programInput() as { readonly peer: keyof typeof LOADERS; readonly sampling: Sampling };
const starts = new EventEmitter();

/** Each loads its package first, so that the time of a start leaves that out. */
const LOADERS = {
  DBOS: (): Open => {
    requirePeer("@dbos-inc/dbos-sdk");
    return async (connectionString) => {
      const run = await openDbos(connectionString);
      return () => run(CHAIN.map((step) => [step]));
    };
  },
  "pg-boss": (): Open => {
    const { PgBoss } = requirePeer("pg-boss") as { readonly PgBoss: new (options: object) => Boss };
    return async (connectionString) => {
      const boss = new PgBoss({ connectionString, useListenNotify: true });
      await boss.start();
      await boss.createQueue("jobs", { notify: true });
      await boss.work("jobs", {}, async (jobs) => jobs.forEach(({ data }) => job(data)));
      return (input) => boss.send("jobs", input);
    };
  },
  "Graphile Worker": (): Open => {
    const graphile = requirePeer("graphile-worker") as Graphile;
    const logger = new graphile.Logger(() => () => {});
    return async (connectionString) => {
      const runner = await graphile.run({ connectionString, logger, noHandleSignals: true, taskList: { job } });
      return (input) => runner.addJob("job", input);
    };
  },
};

function job({ n }: JobInput): void {
  starts.emit(String(n));
}

const open = LOADERS[peer]();
let submit: Submit;
let awaited = 0;

function untilHandler(bytes: number): Promise<unknown> {
  const n = ++awaited;
  return Promise.all([once(starts, String(n)), submit({ n, text: "x".repeat(bytes) })]);
}

serveParent({
  start: (connectionString) =>
    timeOf(async () => {
      submit = await open(connectionString);
    }),
  time: (row) => {
    if (row === "handler") return shortestMs(() => untilHandler(200), sampling);
    if (row === "handler-10kB") return shortestMs(() => untilHandler(10_000), sampling);
    if (row === "steady-create") return steadyMs(() => submit({ n: 0 }), sampling);
    return shortestMs(() => submit({ n: 0 }), sampling);
  },
} satisfies PeerProcess);
