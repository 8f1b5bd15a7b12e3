/** One process that stores results in a row: as the checkpoints of a task, or as the steps of a DBOS workflow. */
import { randomBytes } from "node:crypto";
import { operation, snooze, startApp, task, type TaskContext } from "fractal-tree/app";
import { programInput } from "../harness/child-process.js";
import { openDbos } from "../peers/workflow-engines.js";
import type { CheckpointSettings, StoresResults } from "./checkpoints.js";
import { serveParent } from "./remote.js";

/** The checkpoints for a resume are written so many at once, which saves time. */
const WRITES_AT_ONCE = 50;
const RESUMES = 7;

const { variant, connectionString, schema } = programInput() as CheckpointSettings;
const storing = task("store", operation<{ count: number; bytes: number }, void>());
const resuming = task("resume", operation<number, number[]>());
const resumeTimes = new Map<string, number[]>();

function namesOf(count: number): string[] {
  return Array.from({ length: count }, (_, place) => `step ${place}`);
}

/** PostgreSQL cannot compress this text. */
function valueOf(bytes: number): string | number {
  return bytes === 0 ? 1 : randomBytes(0.75 * bytes).toString("base64");
}

async function resume({ id, input, checkpoint }: TaskContext<number>): Promise<number[]> {
  const names = namesOf(input);
  const times = resumeTimes.get(id);
  if (times === undefined) {
    while (names.length > 0)
      await Promise.all(names.splice(0, WRITES_AT_ONCE).map((name) => checkpoint(name, () => 1)));
    resumeTimes.set(id, []);
    throw snooze(0);
  }
  const startedMs = performance.now();
  for (const name of names) await checkpoint(name, () => Promise.reject(new Error(`${name} ran again`)));
  times.push(performance.now() - startedMs);
  if (times.length < RESUMES) throw snooze(0);
  return times;
}

async function openTasks(): Promise<StoresResults> {
  const tasks = {
    ...resuming.handler(resume),
    ...storing.handler(async ({ input, checkpoint }) => {
      for (const name of namesOf(input.count)) await checkpoint(name, () => valueOf(input.bytes));
    }),
  };
  const app = await startApp({ name: schema, storage: connectionString, schema, tasks });
  return {
    store: async (count, bytes) => (await app.tasks.create(storing, { count, bytes })).result,
    resume: async (count) => (await app.tasks.create(resuming, count)).result,
  };
}

async function openSteps(): Promise<Pick<StoresResults, "store">> {
  let valueBytes = 0;
  const run = await openDbos(connectionString, async () => valueOf(valueBytes));
  return {
    store: async (count, bytes) => {
      valueBytes = bytes;
      await run(namesOf(count).map((name) => [name]));
    },
  };
}

serveParent(await (variant === "DBOS" ? openSteps() : openTasks()));
