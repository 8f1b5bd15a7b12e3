/**
 * Teaches: a fleet of charging sites that keep working without head office. It needs the program `nats-server`.
 *
 *   npm run example:fleet
 *
 * Read site.ts and head-office.ts first, and then till.ts and books.ts, which sell and book. The folder `staging` only
 * starts the processes and causes the faults.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { hasNatsServer, killAll } from "./staging/processes.js";
import { play } from "./staging/story.js";

if (!hasNatsServer()) {
  console.error(`This example needs nats-server 2.9 or newer. Install it with "apt install nats-server" or
"brew install nats-server", or from https://nats.io/download. If it is not on the PATH, set NATS_SERVER to its
location, which is /usr/sbin/nats-server on Debian.`);
  process.exit(1);
}

const interruptions = (["SIGINT", "SIGTERM", "SIGHUP"] as const).map(async (signal) => {
  // npm forwards Ctrl-C, so a second signal can arrive during the cleanup.
  process.on(signal, () => {});
  await once(process, signal);
  process.exitCode = 128 + constants.signals[signal];
});
const folder = mkdtempSync(join(tmpdir(), "fractal-tree-fleet-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
try {
  await Promise.race([play(folder), ...interruptions]).finally(killAll);
} catch (error) {
  // Ctrl-C also ends the sites, so the story can fail before this process has handled the signal.
  if (process.exitCode === undefined) throw error;
}
process.exit();
