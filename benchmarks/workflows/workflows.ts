/** Workflows on PostgreSQL and on the store in memory, beside pg-boss's flows and DBOS on the same server; each in a process of its own. */
import { findPostgres, startPostgres } from "../../test/support/servers/postgres.js";
import type { Bench, BenchOptions, Measure, Reading } from "../harness/bench.js";
import { forkProgram, together } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";

const IDLE = "idle PostgreSQL";

export const workflows: Bench = {
  name: "workflows",
  question: "How many steps a second do workflows take, how wide can they be, and how close to the best schedule?",
  runs: 2,
  warmUps: 0,
  long: { runs: 5 },
  smokeOperations: 4,
  baseline: null,
  notes: [
    "Runs have ten steps that do nothing, as 1 → 8 → 1 or in a row; 100 are in flight, and their creation counts. PostgreSQL has its default settings, fsync included.",
    "pg-boss is driven by fetch, complete and resolveFlow in batches and without a pause: its own workers and resolver wait between polls. It declares Node 22, and runs here on the same Node as the others.",
    "The fan-out is a mapped step with maxParallel 16 unless the row says otherwise: wider ends sooner, and holds the event loop longer at a time; the other runs have three steps in a row, at the same orchestrator.",
    "The DAGs are generated from fixed seeds, in the shapes of a compiler's imports and of a lock file's packages. Steps sleep, 10 at a time; the makespan is divided by max(longest path, work / 10) of the times that they really took, which no schedule can beat.",
    "The idle rows compare one orchestrator with runs that sleep for a day (10,000, or 100,000 in a long run) to one with none, each in its own schema. CPU is that of the orchestrator's process; the time that its queries take stands for the database's.",
  ],
  stage,
};

async function stage({ length, operations, peers }: BenchOptions, measure: Measure): Promise<void> {
  if (peers) await installPeers();
  await using postgres = await startPostgres(await findPostgres());
  const variants = ["PostgreSQL", "store", IDLE, ...(peers ? ["pg-boss", "DBOS"] : [])];
  const module = new URL("workflows-process.ts", import.meta.url);
  const all = variants.map((variant) => ({
    variant,
    program: forkProgram(module, { variant, connectionString: postgres.connectionString, length, operations }),
  }));
  await using _ = together(...all.map(({ program }) => program));
  await Promise.all(all.map(({ program }) => program.message()));
  const subjects = all.map(({ variant, program }) => ({
    variant,
    measure: () => program.ask({}) as Promise<readonly Reading[]>,
  }));
  await measure(subjects.filter(({ variant }) => variant !== IDLE));
  await measure(
    subjects.filter(({ variant }) => variant === IDLE),
    { isSlow: true },
  );
}
