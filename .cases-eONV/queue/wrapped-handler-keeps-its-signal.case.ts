// A wrapper that adds a dependency with `{ ...task, db }` passes on all that the type promises, so a cancel still reaches the handler.
import { operation, startApp, task } from "fractal-tree/app";
import type { RunningTask } from "fractal-tree/services";
import { verdict } from "./kit.js";

const report = task("report", operation<void, void>());

type WithDb = RunningTask<void> & { readonly db: string };
const withDb = (run: (task: WithDb) => Promise<void>) => (running: RunningTask<void>) =>
  run({ ...running, db: "main" });

let started = (_: WithDb): void => {};
const starting = new Promise<WithDb>((resolve) => (started = resolve));
const tasks = report.handler(withDb((given) => new Promise(() => started(given))));
const app = await startApp({ name: "shop", storage: "memory", tasks });

await app.tasks.create(report, undefined, { meta: { tenant: "7" } });
const { signal, meta } = await starting;
verdict(signal instanceof AbortSignal && meta?.["tenant"] === "7", { signal: typeof signal, meta: typeof meta });
