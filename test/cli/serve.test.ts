/** `fractal-tree serve` on a real server, its settings, and the files that run it in Docker. */
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DockerfileParser } from "dockerfile-ast";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { openTransport } from "../../src/cli/connection.js";
import { serve } from "../../src/cli/serve/command.js";
import { readConfig } from "../../src/cli/serve/config.js";
import { RootDashboard } from "../../src/cli/serve/dashboard.js";
import { route } from "../../src/cli/serve/http.js";
import { listen } from "../../src/operations/dashboard/listen.js";
import { createClient, createNode, healthHandler } from "../../src/index.js";
import { stores, tasks } from "../../src/services.js";
import { serveSteps, workflows } from "../../src/workflows.js";
import { explainedAt } from "../operations/dashboard/link.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { compose, docker, PASSWORD } from "./compose.js";
import { runCli } from "./run-cli.js";
import { startServe } from "./run-serve.js";

const folder = mkdtempSync(join(tmpdir(), "fractal-tree-serve-"));
afterAll(() => rmSync(folder, { recursive: true, maxRetries: 5 }));
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

function configFile(text: string): string {
  writeFileSync(join(folder, "config.yaml"), text);
  return join(folder, "config.yaml");
}

async function statusAs(host: string, url: string): Promise<number | undefined> {
  const [response] = (await once(get(url, { headers: { host }, agent: false }), "response")) as [IncomingMessage];
  return response.resume().statusCode;
}

test("a standby takes over from a leader that stands still, which stands by again and leads after a SIGTERM", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: "shop" };
  const first = await startServe(env);
  const { url = "" } = await first.logged("serve.dashboard");
  await first.logged("serve.leading");
  await using transport = await openTransport({ servers: server.url, tree: "shop" }, "");
  await using client = createClient({ root: "shop", name: "test", transport });
  await stores(client).put("stock", 7);
  first.child.kill("SIGSTOP");
  const second = await startServe(env);
  await second.logged("serve.leading");
  first.child.kill("SIGCONT");
  await first.logged("serve.standing");
  await expect
    .poll(async () => (await first.get("/readyz")) + (await second.get("/readyz")))
    .toMatch(/^200 .*"standby"/m);
  second.child.kill("SIGTERM");
  expect((await second.ended).code).toBe(0);
  await first.logged("serve.leading");
  expect((await stores(client).get("stock"))?.value).toBe(7);
  await expect.poll(() => first.get("/metrics")).toContain('fractal_tree_host_up{node="shop"} 1');
  expect(await explainedAt(url, "shop")).toContain("shop is SYNCHRONIZED");
  expect(await first.get("/dashboard?read=incidents")).toMatch(/^401 /);
  expect(await statusAs("rebound.example.com", `${first.url}/metrics`)).toBe(403);
  await client.stop();
  await server.kill();
  await expect.poll(() => first.get("/readyz")).toMatch(/^503 {"live":true,"ready":false,"role":"\w+"}\s*$/);
  expect(await first.get("/metrics")).toContain('fractal_tree_host_up{node="shop"} 0');
  expect(await first.get("/livez")).toMatch(/^200 /);
});

test("from a file, on Raft: it drives workflows, and a variable overrides the board's limit", async () => {
  await using server = await startNatsServer();
  const connection = { servers: server.url, tree: "prod" };
  const log = { engine: "raft", dir: join(folder, "raft") };
  const file = configFile(JSON.stringify({ root: "shop", connection, log, services: { tasks: { maxWorkers: 5 } } }));
  await (await startServe({ FRACTAL_TREE_CONFIG: file, FRACTAL_TREE_MAX_WORKERS: "1" })).logged("serve.leading");
  await using transport = await openTransport(connection, "");
  await using node = createNode({ path: "shop.a", transport });
  await node.start();
  await tasks(node).work({ a: () => {} });
  await expect(tasks(node).work({ b: () => {} })).rejects.toMatchObject({ reason: "TOO_MANY_WORKERS" });
  serveSteps(node, { who: ({ handoff }) => handoff.source.agentId });
  expect((await workflows(node, { runsMax: 0 }).run([{ id: "who", node: "shop.a" }])).output).toEqual({ who: "shop" });
});

test.for([
  ["127.0.0.1", "rebound.example.com:9464", 403],
  ["localhost", "rebound.example.com", 403],
  ["::1", "rebound.example.com", 403],
  ["127.0.0.1", "localhost:9464", 200],
  ["127.0.0.1", "ops.example.com", 200],
  ["0.0.0.0", "root.shop.svc:9464", 200],
  ["10.0.0.7", "root.shop.svc:9464", 200],
] as const)("listening on %s, it answers the host %s with %i", async ([host, name, status]) => {
  const dashboard = new RootDashboard({ enabled: false, origins: ["https://ops.example.com"] });
  const health = healthHandler({ health: { live: true, ready: true, why: "" } });
  await using http = await listen(route(host, { health, metrics: (_, response) => response.end(), dashboard }));
  for (const path of ["/metrics", "/readyz"]) expect(await statusAs(name, http.url + path)).toBe(status);
});

test("--check answers in JSON, also when the settings are bad", async () => {
  const check = async (root: string, code: number): Promise<unknown> =>
    JSON.parse((await runCli(["serve", "--check", "--json", "--tree", "t", "--root", root], { code })).stdout);
  expect(await check("shop", 0)).toEqual({ ok: true, root: "shop" });
  expect(await check("a.b", 2)).toMatchObject({ error: { code: "BAD_ARGUMENTS" } });
});

test.for([
  ["dashboard: { token: short }", "token must be 16 or more"],
  ["servces: {}", "servces must be one of the options root,"],
  ["log: { engine: etcd }", "log.engine must be one of jetstream, raft, memory"],
  ["services: { tasks: { maxWorkers: 0 } }", "tasks.maxWorkers must be an integer >= 1, got 0"],
  ["workflows: { pollMs: soon }", "pollMs must be"],
  ["pools: 3", "pools must be an object"],
  ["http: { port: 70000 }", "http.port must be"],
  ["root: shop.orders", "root"],
  ["connection: { creds: /nowhere }", "--creds (or NATS_CREDS) must be a readable file"],
  ["a: [", "must be a file of YAML or JSON"],
] as const)("%s is refused before anything is connected", async ([text, message]) => {
  const refusal = { name: "UsageError", message: expect.stringContaining(message) as string };
  await expect(serve(["--tree", "t", "--config", configFile(text)])).rejects.toMatchObject(refusal);
});

test("the Compose file and the Dockerfile fit each other, and serve takes their settings", async () => {
  const image = DockerfileParser.parse(readFileSync(docker("Dockerfile"), "utf8"));
  const { environment, ports, depends_on: needed = {} } = compose.services["root-1"];
  const mounted = Object.values(compose.services).flatMap(({ volumes }) =>
    volumes.flatMap((each) => each.split(":", 1)),
  );
  expect(mounted.filter((source) => !(source in compose.volumes) && !existsSync(docker(source)))).toEqual([]);
  for (const name of Object.keys(needed)) expect(compose.services[name]).toHaveProperty("healthcheck");

  const inImage = image
    .getENVs()
    .flatMap((line) => line.getProperties())
    .map((each) => [each.getName(), each.getValue() ?? ""] as const);
  const variables = [...inImage, ...Object.entries(environment)].filter(([name]) => /^(?:FRACTAL|NATS)/.test(name));
  const printed = vi.spyOn(console, "log").mockReturnValue();
  await serve(["--help"]);
  expect(printed.mock.calls.join().match(/\w+/g)).toEqual(expect.arrayContaining(variables.map(([name]) => name)));
  for (const [name, value] of variables) vi.stubEnv(name, value);
  vi.stubEnv("FRACTAL_TREE_CONFIG", docker("fractal-tree.yaml"));
  expect(await serve(["--check"])).toBe(0);
  expect(readConfig()).toMatchObject({
    http: { host: "0.0.0.0", port: Number(ports[0]?.split(":")[2]) },
    log: { replicas: 3 },
  });
  // Without a shell between, SIGTERM reaches it.
  const words = [...image.getENTRYPOINTs(), ...image.getCMDs()].flatMap((line) => line.getJSONStrings());
  expect(words.map((word) => word.getJSONValue())).toEqual(["fractal-tree", "serve"]);
});

test("the roots of the Compose file share a token, and each is published at the port that it logs", () => {
  const roots = Object.entries(compose.services).flatMap(([name, root]) => (name.startsWith("root") ? [root] : []));
  expect(roots).toHaveLength(2);
  for (const { environment, ports } of roots) {
    const { FRACTAL_TREE_HTTP_PORT: port = "9464", FRACTAL_TREE_DASHBOARD_TOKEN: token } = environment;
    expect([ports, token]).toEqual([[`127.0.0.1:${port}:${port}`], PASSWORD]);
  }
});
