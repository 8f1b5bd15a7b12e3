// With a distant database, a task with an input of 2 kB reaches its handler in about as many round trips as one of 200 bytes.
import { connect, createServer, type Socket } from "node:net";
import { operation, startApp, task } from "fractal-tree/app";
import { freePort, sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const ROUND_TRIP_MS = 150; // long, so that a busy machine does not change the count
const database = await postgresServer();
let oneWayMs = 0;
function relay(from: Socket, to: Socket): void {
  from
    .setNoDelay()
    .on("error", () => {})
    .on("close", () => to.destroy());
  from.on("data", (bytes) => (oneWayMs === 0 ? to.write(bytes) : setTimeout(() => to.write(bytes), oneWayMs)));
}
const port = await freePort();
createServer((client) => {
  const server = connect(database.port, "127.0.0.1");
  relay(client, server);
  relay(server, client);
}).listen(port, "127.0.0.1");

const mail = task("mail", operation<{ html: string; atMs: number }, number>());
const options = { name: "shop", storage: `postgresql://postgres@127.0.0.1:${port}/postgres`, failoverMs: 30_000 };
await startApp(options);
const web = await startApp(options);
await startApp({ ...options, tasks: mail.handler(({ input }) => performance.now() - input.atMs) });
oneWayMs = ROUND_TRIP_MS / 2;

async function fewestRoundTrips(bytes: number): Promise<number> {
  let leastMs = Infinity;
  for (let sample = 0; sample < 7; sample++) {
    await sleep(700);
    const { result } = await web.tasks.create(mail, { html: "x".repeat(bytes), atMs: performance.now() });
    leastMs = Math.min(leastMs, await result);
  }
  return Math.round((10 * leastMs) / ROUND_TRIP_MS) / 10;
}

const [small, larger] = [await fewestRoundTrips(200), await fewestRoundTrips(2_000)];
verdict(larger < small + 1.5, { small, larger });
