/** Every entry point works in a program that the setup guide's esbuild command has bundled, far from any `node_modules`. */
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { ROOT } from "../package/user-shell.js";
import { scratchFolder } from "../log/raft/folders.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { needsPosix } from "../support/needs-posix.js";

const PROGRAM = `
import { backupLog, childProcess, createNode, memoryLog, memoryTransport, restoreLog, runChild, workerThread } from "fractal-tree";
import { actorKind, actors, logActors } from "fractal-tree/actors";
import { startApp } from "fractal-tree/app";
import { connectActors } from "fractal-tree/browser";
import { dashboard } from "fractal-tree/dashboard";
import { actorGateway, expose } from "fractal-tree/gateway";
import { coordinationMachine } from "fractal-tree/machines";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { openTelemetryMetrics } from "fractal-tree/opentelemetry";
import { postgresLog } from "fractal-tree/postgres";
import { prometheusMetrics } from "fractal-tree/prometheus";
import { raftLog, recoverRaftCluster } from "fractal-tree/raft";
import { hosting, stores } from "fractal-tree/services";
import { SimulatedWorld } from "fractal-tree/testing";
import { HandoffProtocol, sequential, workflows } from "fractal-tree/workflows";
import { createMachine } from "xstate";

if (process.env.IS_CHILD) await runChild(({ path, transport }) => createNode({ path, transport, commands: { path: () => path } }));
else {
  process.env.IS_CHILD = "1";
  const transport = await connectNats({ servers: process.argv[2], tree: "shop" });
  const log = raftLog({ dir: "data", member: "a", members: ["a"], transport });
  const self = new URL(import.meta.url);
  const children = [{ id: "process", start: childProcess(self) }, { id: "thread", start: workerThread(self) }];
  const metrics = prometheusMetrics();
  const shop = createNode({ path: "shop", transport, children, telemetry: [metrics, openTelemetryMetrics()], ...hosting(log) });
  await shop.start();
  await shop.until("SYNCHRONIZED");
  const seen = { children: await Promise.all(children.map(({ id }) => shop.command(id, "path"))) };

  await stores(shop).put("key", 1);
  const flows = workflows(shop, { executors: { ship: () => "shipped" } });
  seen.workflow = (await flows.run(sequential("ship"))).output;
  const agents = { sourceAgentId: "a", sourceAgentType: "parser", targetAgentId: "b", targetAgentType: "analyzer" };
  seen.handoff = HandoffProtocol.deserialize(HandoffProtocol.serialize(HandoffProtocol.create({ ...agents, taskDescription: "x" }))) !== undefined;
  const order = actorKind("order", createMachine({}));
  await actors(shop).host([order], { state: logActors(memoryLog(), { shards: 1 }) });
  await actors(shop).of(order).create("o-1");
  seen.actors = (await actors(shop).of(order).count()).total;

  const { url, close } = await dashboard(shop).listen();
  const files = (await (await fetch(url)).text()).match(/[?]file=[^"]+/g) ?? [];
  seen.dashboard = await Promise.all(files.map(async (file) => (await fetch(new URL(file, url))).status));
  await close();
  seen.metrics = (await metrics.text()).includes("# TYPE");

  await backupLog("shop", { log, file: "shop.backup" });
  seen.restored = (await restoreLog("shop.backup", { log: jetStreamLog(transport) })).log;
  await shop.stop();
  await log.close();
  seen.recovered = (await recoverRaftCluster("data")).member;

  const app = await startApp({ name: "till", storage: "file:till", actors: [order] });
  seen.app = (await app.actors.of(order).create("o-2")).revision;
  const gateway = actorGateway(app, { authenticate: () => "ann", kinds: [expose(order, { allow: () => true })] });
  const browser = connectActors("http://localhost/actors", { fetch: (url, init) => gateway.fetch(new Request(url, init)) });
  seen.browser = (await browser.ref("order", "o-2").ready).status;
  browser.close();
  await app.stop();
  seen.withoutPg = await postgresLog().migrate().catch((error) => error.message.split("; ").at(-1));

  const logged = createNode({ path: "logged", transport: memoryTransport(), logger: "error" });
  await logged.start();
  logged.fail("disk full");
  await logged.stop();

  const world = new SimulatedWorld({ seed: 1 });
  world.process("shop", (here) => createNode({ path: "shop", ...here }));
  seen.simulated = await world.until(() => world.node("shop").state === "SYNCHRONIZED", { withinMs: 5_000 });
  console.log(JSON.stringify({ ...seen, machine: coordinationMachine.id }));
  process.exit(0);
}
`;

const run = promisify(execFile);
const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");

/** Links the package and its dependencies into a project, without the optional ones that the program does not use. */
function install(project: string): void {
  const modules = join(project, "node_modules");
  mkdirSync(join(modules, "fractal-tree"), { recursive: true });
  for (const name of ["dist", "package.json"]) symlinkSync(join(ROOT, name), join(modules, "fractal-tree", name));
  for (const name of readdirSync(join(ROOT, "node_modules"))) {
    if (!["pg", "nats"].includes(name)) symlinkSync(join(ROOT, "node_modules", name), join(modules, name));
  }
}

it("runs every entry point in one bundle", async () => {
  needsPosix("sh and symbolic links");
  const { exports } = JSON.parse(read("package.json")) as { readonly exports: object };
  const entryPoints = Object.keys(exports).filter((path) => path !== "./package.json");
  expect(entryPoints.filter((path) => !PROGRAM.includes(`from "fractal-tree${path.slice(1)}"`))).toEqual([]);

  using project = scratchFolder();
  using deployed = scratchFolder();
  await using server = await startNatsServer({ jetstream: true });
  install(project.path);
  writeFileSync(join(project.path, "main.ts"), PROGRAM);
  const command = /npx (esbuild [^`]+)\n```/.exec(read("docs/guides/setup.md"))?.[1];
  await run("sh", ["-c", `node_modules/.bin/${command} --preserve-symlinks`], { cwd: project.path });
  renameSync(join(project.path, "main.mjs"), join(deployed.path, "main.mjs"));

  const { stdout } = await run(process.execPath, ["main.mjs", server.url], { cwd: deployed.path });
  const [logged, seen] = stdout
    .trim()
    .split("\n")
    .map((line): unknown => JSON.parse(line));
  expect(logged).toMatchObject({ level: 50, event: "node.failed" });
  expect(seen).toEqual({
    children: ["shop.process", "shop.thread"],
    workflow: { ship: "shipped" },
    handoff: true,
    actors: 1,
    dashboard: [200, 200, 200],
    metrics: true,
    restored: "shop",
    recovered: "a",
    app: 1,
    browser: "active",
    withoutPg: "run npm install pg",
    simulated: true,
    machine: "coordination",
  });
});
