// A declined card, which the task declares and the actor handles with onError, is not reported as a problem for an operator to fix.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { actorKind, fromTask, HandlerError, operation, startApp, task } from "fractal-tree/app";
import { setup } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const authorise = task("authorise", operation<void, void, { DECLINED: undefined }>());
const session = actorKind(
  "session",
  setup({ actors: { authorise: fromTask(authorise) } }).createMachine({
    initial: "authorising",
    states: {
      authorising: { invoke: { src: "authorise", onDone: "charging", onError: "declined" } },
      charging: {},
      declined: {},
    },
  }),
);
const tasks = authorise.handler(() => Promise.reject(new HandlerError("DECLINED", { retryable: false })));
const { connectionString: storage } = await postgresServer();
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({ name: "ev", storage, failoverMs: 30_000, actors: [session], tasks, logger: quiet });
await app.actors.of(session).create("s-1");
await app.actors.of(session).until("s-1", "declined", { timeoutMs: 30_000 });
await sleep(3_000);

const manifest = createRequire(import.meta.url).resolve("fractal-tree/package.json");
const cli = join(dirname(manifest), JSON.parse(readFileSync(manifest, "utf8")).bin["fractal-tree"]);
const { stdout } = await promisify(execFile)(process.execPath, [cli, "doctor", "--storage", storage]).catch(
  (error) => error,
);
const complaints = String(stdout)
  .split("\n")
  .filter((line) => /^(warn|fail).*task/i.test(line));
verdict(String(stdout).includes("ev") && complaints.length === 0, complaints);
