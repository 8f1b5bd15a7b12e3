// A retention that outgrows the heap does not lock an application on PostgreSQL out: with the default retention, it starts again.
import { spawnSync } from "node:child_process";
import { operation, startApp, task } from "fractal-tree/app";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const [, program, storage, endedMax, count] = process.argv;
if (storage !== undefined) {
  const mail = task("mail", operation<{ text: string }, string>());
  const app = await startApp({
    name: "shop",
    storage,
    tasks: mail.handler(({ input }) => input.text),
    parts: {
      tasks: { slots: 100, prefetch: 400 },
      services: { tasks: { endedMax: Number(endedMax), endedMs: 7 * 86_400_000 } },
    },
  });
  for (let done = 0; done < Number(count); done += 500) {
    const created = await Promise.all(
      Array.from({ length: 500 }, (_, at) => app.tasks.create(mail, { text: `${done + at}`.padEnd(170) })),
    );
    await Promise.all(created.map(({ result }) => result));
  }
  await app.stop();
  process.exit(0);
}

// A small heap stands for a week of work in a large one.
const { connectionString } = await postgresServer();
function run(keptMax: number, tasks: number) {
  const args = [
    ...process.execArgv,
    "--max-old-space-size=64",
    program as string,
    connectionString,
    `${keptMax}`,
    `${tasks}`,
  ];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  return { status, isOutOfMemory: stderr.includes("heap out of memory") };
}

const week = run(10_000_000, 45_000);
const afterwards = run(10_000, 500);
verdict(afterwards.status === 0, { week, afterwards });
