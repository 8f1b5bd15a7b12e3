/** Machines' states and troubles in a real browser, and in the commands `tree`, `explain` and `doctor`. */
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { createMachine } from "xstate";
import { startApp } from "../../../src/app.js";
import { dashboard } from "../../../src/dashboard.js";
import { createNode, machineAt, memoryTransport, type Node, type Transport } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { postgresState, workflows } from "../../../src/workflows.js";
import { examined } from "../../cli/doctor-kit.js";
import { runCli } from "../../cli/run-cli.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const MARKUP = "<img src=x onerror=alert(1)>";
const TROUBLE = `${MARKUP} at wss://ada:hunter2@beta.example\u001B[2J`;
const SHOWN = `${MARKUP} at wss://***@beta.example`;

const stage = Stage.withoutShop();

const venue = createMachine({
  initial: "online",
  states: { online: { initial: "streaming", states: { streaming: {} }, on: { lost: "redialling" } }, redialling: {} },
});
const machineOptions = { trouble: ({ value }: { value: unknown }) => (value === "redialling" ? TROUBLE : null) };

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** A tree without services, in which the venue beta has lost its stream. */
async function startFeeds(transport: Transport): Promise<Node> {
  const children = ["alpha", "beta"].map((id) => ({ id, machine: venue, machineOptions }));
  const root = createNode({ ...PATIENT, path: "md", transport, logger: "silent", children });
  onTestFinished(() => root.stop());
  await root.start();
  await root.until("SYNCHRONIZED");
  await machineAt(root, "md.beta").send({ type: "lost" });
  await expect.poll(() => root.health.trouble).toContain("md.beta");
  return root;
}

async function show(node: Node): Promise<AsyncDisposable> {
  const server = await dashboard(node, { timeoutMs: PATIENCE_MS }).listen();
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
  return server;
}

const names = () => stage.page.locator("[role=row] a").allTextContents();
const menu = async () => (await stage.page.locator(".side nav").innerText()).replaceAll(/\s/g, "");

test("a plain tree shows machines' states and troubles as text, and has no screens of services in its menu", async () => {
  const { page } = stage;
  const root = await startFeeds(memoryTransport());
  await using _ = await show(root);
  await stage.sees(/Healthy\s+2\s+Impaired\s+1/);
  await stage.sees(/1 trouble below\s+alpha\s+Synchronized\s+online\.streaming.*beta\s+Synchronized\s+redialling/s);
  await stage.sees(SHOWN, "Nodes");
  expect(await menu()).toBe("Tree1Incidents6Machines8");
  await stage.look("troubles", "light");

  for (const [word, path] of Object.entries({ streaming: "md.alpha", onerror: "md.beta", "!md.a md.": "md.beta" })) {
    await page.getByLabel("Filter by path").fill(word);
    await expect.poll(names).toEqual([path]);
  }
  await stage.open("tree?q=trouble");
  await expect.poll(names).toEqual(["md.beta"]);

  await stage.open("node/md.beta");
  await stage.sees(`Trouble: ${SHOWN}`);
  await stage.sees("its machine is in the state redialling", "Explanation");
  await stage.sees("Nothing yet", "Messages of md.beta");
  await machineAt(root, "md.beta").send({ type: MARKUP });
  await stage.sees(`COORD_COMPLETE ${MARKUP}`, "Messages of md.beta");
  expect(await page.locator("main img").count()).toBe(0);
  expect(await page.content()).not.toContain("hunter2");
  await stage.look("troubled-node");

  await stage.open("tasks");
  await expect.poll(() => page.locator("h1").innerText()).toBe("Tasks");
});

test("a tree without services keeps the screen of workflows whose runs are in PostgreSQL", async () => {
  await using postgres = await startPostgres(await findPostgres());
  await using state = postgresState({ connectionString: postgres.connectionString });
  await using root = createNode({ path: "md", transport: memoryTransport(), logger: "silent" });
  await root.start();
  workflows(root, { state, runsMax: 0 });
  await using _ = await show(root);
  await expect.poll(menu).toBe("Tree1Workflows5Incidents6Machines8");
});

test("an application's overview lists a trouble", async () => {
  const children = [{ id: "beta", machine: createMachine({}), machineOptions: { trouble: () => TROUBLE } }];
  await using app = await startApp({ name: "md", storage: "memory", logger: "silent", children });
  await using _ = await show(app.node);
  await stage.sees(`has a trouble: ${SHOWN}`, "Needs attention");
  const problems = await stage.page.locator(".concern").allInnerTexts();
  expect(problems).toEqual([expect.stringMatching(/^Warning\s+Child beta of \S+ has a trouble/)]);
});

test("tree, explain and doctor print a plain tree's trouble without secrets or control characters", async () => {
  const transport = await connectNats({ servers: stage.server.url, tree: "md" });
  onTestFinished(() => transport.close());
  await startFeeds(transport);
  const env = { NATS_URL: stage.server.url, FRACTAL_TREE_NAME: "md" };
  const run = async (...words: string[]) =>
    (await runCli([...words, "--timeout-ms", String(PATIENCE_MS)], { env })).stdout;
  const [tree, explanation] = await Promise.all([run("tree"), run("explain", "node", "md.beta")]);
  expect(tree).toMatch(/^NODE +STATE +MACHINE +RESTARTS .*\nmd +SYNCHRONIZED +- .* 1 trouble below\n/);
  expect(tree).toMatch(/ alpha +SYNCHRONIZED +online\.streaming .*\n +beta +SYNCHRONIZED \(trouble\) +redialling /);
  for (const text of [tree, explanation]) expect(text).toContain(`${SHOWN} [2J`);

  const findings = await examined({ NATS_URL: stage.server.url }, "--tree", "md");
  expect(findings).toMatch(/^exit 0\n/);
  expect(findings).toContain(`\ntree warn Child md.beta has a trouble: ${SHOWN}`);
});
