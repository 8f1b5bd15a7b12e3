/** The process of the benchmark `schedules`: a root that declares schedules, then idles and measures itself. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, hostStatus, schedules as schedulesOf } from "fractal-tree/services";
import { programInput, reportToParent } from "../harness/child-process.js";

const { count, settleMs, idleMs } = programInput() as Readonly<Record<"count" | "settleMs" | "idleMs", number>>;

const root = createNode({ path: "bench", transport: memoryTransport(), ...hosting(memoryLog()) });
await root.start();
const month = ((new Date().getUTCMonth() + 6) % 12) + 1;
for (let index = 0; index < count; index++) {
  const cron = `${index % 60} ${Math.floor(index / 60) % 24} 1 ${month} *`;
  await schedulesOf(root).declare(`tenant-${index}`, { cron, timeZone: "Europe/Berlin", task: { type: "report" } });
}
await sleep(settleMs);
const { index: before } = await hostStatus(root);
const started = process.cpuUsage();
await sleep(idleMs);
const { user, system } = process.cpuUsage(started);
const { index: after } = await hostStatus(root);
reportToParent({ cpuUs: user + system, records: after - before });
