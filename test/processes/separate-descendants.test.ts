/** Which of the nodes that have joined below a child process end with that process. */
import { expect, onTestFinished, test } from "vitest";
import { createNode } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { isRunning, runProgram } from "./processes.js";

test.each([
  ["crashes", "SIGKILL", { site: true, near: true, far: true }],
  ["stops", "SIGTERM", { site: true, near: true, far: true }],
  ["shuts the tree down", "SIGUSR2", { site: false, near: false, far: false }],
] as const)("when the supervisor %s (%s), these keep running: %o", async (_, signal, running) => {
  await using server = await startNatsServer();
  const transport = await connectNats({ servers: server.url, tree: "fleet" });
  onTestFinished(() => transport.close());
  const { child, output } = runProgram("head-office.mjs", "hq", server.url);
  await using site = createNode({ path: "hq.north.town.site", transport, logger: "silent", autonomous: true });
  await using near = createNode({ path: "hq.north.near", transport, logger: "silent" });
  await using far = createNode({ path: "hq.north.town.far", transport, logger: "silent" });
  for (const node of [site, near, far]) {
    await node.start();
    await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
    await node.tree("hq");
  }
  child.kill(signal);
  await expect.poll(() => isRunning(Number(/north (\d+)/.exec(output())?.[1]))).toBe(false);
  await expect.poll(() => [site, near, far].map(({ state }) => state)).not.toContain("SYNCHRONIZED");
  expect({ site: site.health.live, near: near.health.live, far: far.health.live }).toEqual(running);
});
