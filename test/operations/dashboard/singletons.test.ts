/** Singletons in the dashboard, in a real browser, and in `doctor`. */
import { expect, onTestFinished, test } from "vitest";
import { createMachine } from "xstate";
import { startApp } from "../../../src/app.js";
import { checkTree } from "../../../src/cli/doctor/tree.js";
import { dashboard } from "../../../src/dashboard.js";
import { connectNats } from "../../../src/nats.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { Stage } from "./stage.js";

const stage = Stage.withoutShop();

test("a standby needs no attention, and a singleton that runs nowhere does", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const children = ["feed", "bot"].map((id) => ({ id, machine: createMachine({}), singleton: true }));
  const options = { name: "market", storage: postgres.connectionString, nats: stage.server.url, children };
  await using first = await startApp(options);
  await using second = await startApp(options);
  const transport = await connectNats({ servers: stage.server.url, tree: "market" });
  onTestFinished(() => transport.close());
  const warnings = async (): Promise<readonly string[]> => {
    const client = { root: "market", name: "doctor", transport };
    const findings = await checkTree(client, { timeoutMs: PATIENCE_MS, deniedSubjects: async () => [] });
    return findings.filter(({ check, status }) => check === "tree" && status === "warn").map(({ found }) => found);
  };
  await using server = await dashboard(first.node).listen();
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
  await stage.sees(/feed\s+singleton\s+Synchronized/, "Tree");
  await stage.sees(/feed\s+singleton\s+Standby/, "Tree");
  await stage.sees("Nothing needs attention");
  expect(await warnings()).toEqual([]);

  await second.node.terminateChild("bot");
  await first.node.terminateChild("bot");
  await stage.sees("Singleton bot runs on no replica", "Needs attention");
  expect(await warnings()).toContain("Singleton bot runs on no replica");
  await stage.look("singletons");
  await stage.page.getByRole("link", { name: "Singleton bot" }).click();
  await stage.sees("2 of", "Nodes");
  await stage.open(`node/${second.node.path}.feed`);
  await stage.sees("is STANDBY", "Singleton");
});
