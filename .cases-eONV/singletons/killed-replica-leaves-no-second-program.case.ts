// After kill -9 of its replica, a singleton program goes on elsewhere with a higher token, and never beside the old one, which ignores SIGTERM.
import { startApp } from "fractal-tree/app";
import { scratchFolder, sleep, verdict } from "./kit.js";
import { poller, tokensIn, turnsIn } from "./poller.mjs";
import { postgresServer } from "./postgres.js";
import { logger, replicaProcess, until } from "./replicas.js";

const file = `${scratchFolder()}/tokens`;
const options = { name: "shop", storage: (await postgresServer()).connectionString, failoverMs: 3_000 };
const root = await startApp({ ...options, logger });
const first = await replicaProcess("./replica.mjs", { ...options, file });
await root.node.startChild(poller(file));
await until("the program runs", () => tokensIn(file).length > 5);

const before = tokensIn(file).at(-1);
first.kill("SIGKILL");
await until("another replica runs the program", () => tokensIn(file).some((token) => token > before));
await sleep(2_000);

const turns = turnsIn(file);
verdict(
  turns.every((token, place) => token > (turns[place - 1] ?? 0)),
  { turns },
);
