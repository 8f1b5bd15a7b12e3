/**
 * One process of the rolling deploy, on whichever release it is given. It runs until SIGTERM.
 *
 * A root is a candidate for hosting the services. A worker runs tasks, creates tasks, and counts under a lock.
 * A worker also hosts and calls durable actors, and runs what the schedules start.
 */
import { appendFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hostActors, runSchedules } from "./deployed-work.mjs";

const { role, id, modules, servers, folder, database, tickMs, patienceMs } = JSON.parse(process.argv[2]);
const api = Object.assign({}, ...(await Promise.all(modules.map((url) => import(url)))));
const transport = await api.connectNats({ servers, tree: "acme" });
const patient = { transport, commandTimeoutMs: patienceMs, shutdownTimeoutMs: patienceMs };
const leaving = new AbortController();
process.once("SIGTERM", () => leaving.abort());
process.once("disconnect", () => process.exit(1)).channel.unref();

await (role === "root" ? runRoot() : runWorker());
await transport.close();

async function runRoot() {
  const log = api.jetStreamLog(transport, { leaseMs: patienceMs });
  for await (const term of api.elect("shop", { log, id, signal: leaving.signal })) {
    const root = api.createNode({ path: "shop", ...patient, ...api.hosting(term) });
    await root.start();
    process.send("leads");
    await root.ended;
  }
}

async function runWorker() {
  const client = api.createClient({ root: "shop", name: "worker", ...patient });
  const worker = await api.tasks(client).work({ [`double-${id.split("-")[0]}`]: double });
  const place = { api, client, transport, database, folder, tickMs, patienceMs };
  const actors = await hostActors(place);
  const schedules = await runSchedules(place);
  for (let round = 0; !leaving.signal.aborted; round++) {
    await Promise.all([countUnderLock(client), runTasks(client, round), actors.order(`${id}-${round}`)]);
    process.send("round");
  }
  await Promise.all([worker.close(), schedules.stop()]);
  await client.stop();
  await Promise.all([actors.close(), schedules.close()]);
}

async function double({ id: task, input }) {
  await appendFile(join(folder, "runs"), `${task}\n`);
  return input * 2;
}

/** One task for each kind of worker, so that tasks cross from one release to the other. */
async function runTasks(client, round) {
  for (const kind of ["a", "b"]) {
    const task = await api.tasks(client).create({ id: `${id}-${round}-${kind}`, type: `double-${kind}`, input: round });
    await appendFile(join(folder, "created"), `${task.id} ${round * 2}\n`);
    if (id.startsWith(kind)) await task.result;
  }
}

/** Creating the marker file throws while another process is inside. */
async function countUnderLock(client) {
  const held = await api.locks(client).acquire("counter");
  await writeFile(join(folder, "inside"), id, { flag: "wx" });
  const count = (await api.stores(client).get("counter"))?.value ?? 0;
  await api.stores(client).put("counter", count + 1, { token: held.token });
  await appendFile(join(folder, "tokens"), `${held.token}\n`);
  await rm(join(folder, "inside"));
  await held.release();
}
