// Adding web replicas that neither create nor run a task does not multiply the bytes that the database sends for it.
import { randomBytes } from "node:crypto";
import { connect, createServer } from "node:net";
import { operation, startApp, task } from "fractal-tree/app";
import { freePort, sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const [COUNT, BYTES] = [300, 10_000];
const database = await postgresServer();
let sent = 0;
const port = await freePort();
createServer((client) => {
  const server = connect(database.port, "127.0.0.1").on("data", (bytes) => (sent += bytes.length));
  client
    .on("error", () => {})
    .pipe(server)
    .on("error", () => {})
    .pipe(client);
}).listen(port, "127.0.0.1");

const mail = task("mail", operation<{ html: string }, void>());
const options = { name: "shop", storage: `postgresql://postgres@127.0.0.1:${port}/postgres`, failoverMs: 30_000 };
const worker = await startApp({ ...options, tasks: mail.handler(() => {}) });

async function bytesPerTask(): Promise<number> {
  await sleep(5_000);
  const before = sent;
  for (let done = 0; done < COUNT; done += 10) {
    const created = Array.from({ length: 10 }, () =>
      worker.tasks.create(mail, { html: randomBytes(BYTES / 2).toString("hex") }),
    );
    for (const { result } of await Promise.all(created)) await result;
  }
  await sleep(4_000);
  return Math.round((sent - before) / COUNT);
}

await Promise.all([startApp(options), startApp(options)]);
const withThree = await bytesPerTask();
await Promise.all(Array.from({ length: 7 }, () => startApp(options)));
const withTen = await bytesPerTask();
// Seven more replicas may add their heartbeats, but not two more copies of each input.
verdict(withTen - withThree < 2 * BYTES, { inputBytes: BYTES, withThree, withTen });
