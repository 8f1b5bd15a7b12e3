// Writes of a status time out while the root restarts; the process then writes a newer one and gets an answer: that one stays.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, stores } from "fractal-tree/services";
import { sleep, verdict } from "./kit.js";

async function statusAfter(outageMs: number): Promise<unknown> {
  const [transport, log] = [memoryTransport(), memoryLog()];
  const root = () => createNode({ path: "shop", transport, ...hosting(log, { leaseMs: 30_000 }) });
  const [first, job] = [root(), createNode({ path: "shop.job", transport })];
  await Promise.all([first.start(), job.start()]);
  const store = stores(job);
  await store.put("job/status", "begun");

  await first.stop();
  const back = sleep(outageMs).then(() => root().start());
  for (let step = 1; step <= 4; step++)
    await store.put("job/status", `step ${step}`, { timeoutMs: 300 }).catch(() => {});
  await store.put("job/status", "done");
  await back;
  await sleep(5_000);
  return (await store.get("job/status"))?.value;
}

const statuses = await Promise.all([2_200, 2_500, 2_800, 3_100, 6_300, 6_800].map(statusAfter));
verdict(
  statuses.every((status) => status === "done"),
  statuses,
);
