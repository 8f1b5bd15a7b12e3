/** One process of another product. */
import { type Load, sendEvents } from "../actors/load.js";
import { programInput } from "../harness/child-process.js";
import { openGraphileQueue, openPgBossQueue } from "../peers/job-queues.js";
import { openDbos } from "../peers/workflow-engines.js";
import type { PeerSettings } from "./peers.js";
import { serveParent } from "./remote.js";
import { CHAIN, runsJobs } from "./throughput.js";

const { peer, connectionString, ...settings } = programInput() as PeerSettings & { connectionString: string };

if (peer === "DBOS") {
  // A process recovers the pending workflows that have its executor's id.
  process.env["DBOS__VMID"] = String(process.pid);
  const run = await openDbos(connectionString);
  const stages = CHAIN.map((step) => [step]);
  serveParent({ runWorkflows: (load: Load) => sendEvents(() => run(stages), load) });
} else if (peer === "pg-boss") serveParent(runsJobs(await openPgBossQueue(connectionString)));
else serveParent(runsJobs(await openGraphileQueue(connectionString, settings)));
