// With default settings, the memory of a replica on PostgreSQL does not grow with the inputs of tasks that have completed.
import { randomBytes } from "node:crypto";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;
async function heldMb(): Promise<number> {
  for (let round = 0; round < 3; round++) await sleep(300).then(collect);
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return Math.round((heapUsed + arrayBuffers) / 1e6);
}

const [COUNT, BYTES] = [2_000, 48_000];
const { connectionString } = await postgresServer();
const mail = task("mail", operation<{ html: string }, string>());
const app = await startApp({
  name: "shop",
  storage: connectionString,
  failoverMs: 30_000,
  tasks: mail.handler(() => "sent"),
});

const before = await heldMb();
for (let sent = 0; sent < COUNT; sent += 50) {
  const created = Array.from({ length: 50 }, (_, at) =>
    app.tasks.create(mail, { html: randomBytes(BYTES / 2).toString("hex") }, { id: `mail-${sent + at}` }),
  );
  for (const { result } of await Promise.all(created)) await result;
}

const inputsMb = (COUNT * BYTES) / 1e6;
let grownMb = (await heldMb()) - before;
for (let waits = 0; waits < 5 && grownMb > 0.75 * inputsMb; waits++)
  grownMb = await sleep(2_000)
    .then(heldMb)
    .then((mb) => mb - before);
const isKept = (await app.tasks.get(mail, "mail-0"))?.result === "sent";
verdict(isKept && grownMb <= 0.75 * inputsMb, { inputsMb, grownMb, isKept });
