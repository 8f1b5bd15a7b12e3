// A long task whose handler cannot pass its signal on survives any number of orderly deploys.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const logger = { debug() {}, info() {}, warn() {}, error() {} };
const convert = task("convert", operation<null, string>());
const { connectionString: storage } = await postgresServer();
const options = { name: "shop", storage, logger, failoverMs: 30_000 };
const web = await startApp(options);

let starts = 0;
const deploy = (isLast: boolean) =>
  startApp({
    ...options,
    canBeRoot: false,
    shutdownTimeoutMs: 3_000,
    // Like a call into a library that takes no signal. It needs longer than a stop allows.
    tasks: convert.handler(() => (starts++, isLast ? "video.mp4" : new Promise<string>(() => {}))),
  });

let replica = await deploy(false);
const { id, result } = await web.tasks.create(convert, null);
result.catch(() => {});
for (let deploys = 1; deploys <= 6; deploys++) {
  for (let tries = 0; tries < 100 && starts < deploys; tries++) await sleep(50);
  const next = await deploy(deploys === 6);
  await replica.stop().catch(() => {});
  replica = next;
}
for (let tries = 0; tries < 100 && !["completed", "dead"].includes((await web.tasks.get(id))!.state); tries++)
  await sleep(100);
const { state, interruptions } = (await web.tasks.get(id))!;
verdict(state === "completed", { state, interruptions, starts });
