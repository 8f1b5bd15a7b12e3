/** `serve` and `doctor` in the setup of the Compose file: three NATS servers, PostgreSQL and two roots. */
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { expect, test } from "vitest";
import { natsOptionsOf } from "../../src/cli/connection.js";
import { openLine } from "../../src/cli/doctor/line.js";
import { StreamChecks } from "../../src/cli/doctor/stream.js";
import { createNode } from "../../src/index.js";
import { stores } from "../../src/services.js";
import { postgresState, serveSteps, workflows } from "../../src/workflows.js";
import { explainedAt } from "../operations/dashboard/link.js";
import { eventually } from "../support/eventually.js";
import { PATIENCE_MS } from "../support/patience.js";
import { PASSWORD, startDependencies } from "./compose.js";
import { runCli } from "./run-cli.js";
import { startServe } from "./run-serve.js";

/** What a server says to one that joins its cluster without credentials. */
async function answerToStranger(port: number): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  socket.write('CONNECT {"name":"stranger","cluster":"shop"}\r\nPING\r\n');
  let said = "";
  for await (const chunk of socket) if (/PONG|-ERR.*\n/.test((said += String(chunk)))) break;
  return said;
}

test("work outlives a server and a root; doctor called a log without majority ok, and its root was silent and ready", async () => {
  const { servers, env, routePorts } = await startDependencies();
  for (const port of routePorts) expect(await answerToStranger(port)).toContain("Authorization Violation");
  const first = await startServe(env);
  await first.logged("serve.leading");
  const link = /http:\/\/127.0.0.1:9464(\/dashboard#\S*)\$DASHBOARD_TOKEN/.exec(
    readFileSync("docs/reference/serve.md", "utf8"),
  );
  expect(await explainedAt(`${first.url}${link?.[1]}${PASSWORD}`, "shop")).toContain("shop is ");
  await using line = await openLine(natsOptionsOf({}, ""));
  await using state = postgresState({ connectionString: env.FRACTAL_TREE_POSTGRES_URL });
  await using node = createNode({ path: "shop.orders.a", transport: line.transport, shutdownTimeoutMs: 100 });
  serveSteps(node, { count: async () => (await stores(node).get("stock"))?.value });
  await node.start();
  await stores(node).put("stock", 7);
  const doctor = () => runCli(["doctor", "--timeout-ms", String(PATIENCE_MS / 6)]);
  const [second, { stdout }] = await Promise.all([startServe(env), eventually(doctor)]);
  expect(stdout).toMatch(/ok +cluster +3 addresses.*replicas: 3.*ok +services.*ok +postgres/s);

  first.child.kill("SIGKILL");
  await servers[0]?.kill();
  await second.logged("serve.leading");
  const run = await workflows(node, { runsMax: 0, state }).run([{ id: "count", node: node.path }]);
  expect(run.output).toEqual({ count: 7 });
  const checks = new StreamChecks(line, { log: "shop", apiPrefix: "$JS.API", timeoutMs: 1_000 });
  const cure = async () => (await checks.log(undefined))[0]?.cure;
  await expect.poll(cure).toContain("bring nats-1 back");

  await servers[1]?.kill();
  await second.logged("serve.unsure");
  await expect.poll(() => second.get("/readyz")).toBe('503 {"live":true,"ready":false,"role":"leader"}\n');
  await expect.poll(cure).toContain("JetStream needs a majority");
});
