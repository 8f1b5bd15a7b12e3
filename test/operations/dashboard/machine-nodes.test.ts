/** A tree of users' machines in a real browser: the order of a node's page, and long ids in the table. */
import { expect, onTestFinished, test } from "vitest";
import { type AnyStateMachine, createMachine } from "xstate";
import { dashboard } from "../../../src/dashboard.js";
import { createNode, machineAt, memoryTransport, type Node } from "../../../src/index.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { sample } from "../../support/sample.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const stage = Stage.withoutShop();

const match = createMachine({ initial: "waiting", states: { waiting: { on: { begin: "playing" } }, playing: {} } });

/** Opens the dashboard of a root without a machine, whose children each run one. */
async function showLobby(ids: readonly string[], machine: AnyStateMachine = match): Promise<Node> {
  const children = ids.map((id) => ({ id, machine }));
  const root = createNode({ ...PATIENT, path: "lobby", transport: memoryTransport(), logger: "silent", children });
  onTestFinished(() => root.stop());
  await root.start();
  await root.until("SYNCHRONIZED");
  const server = await dashboard(root, { timeoutMs: PATIENCE_MS }).listen();
  onTestFinished(async () => server[Symbol.asyncDispose]());
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
  return root;
}

const CHARTS = `[...document.querySelectorAll("main section svg[role=img]")].map((chart) => chart.ariaLabel)`;

test("a node's page shows the user's statechart first, and follows its state", async () => {
  const root = await showLobby(["m1"]);
  const charts = (): Promise<string[]> => stage.page.evaluate(CHARTS);
  await stage.open("node/lobby.m1");
  await expect.poll(charts).toEqual(["Active states: waiting", "The active state is SYNCHRONIZED"]);
  await machineAt(root, "lobby.m1").send({ type: "begin" });
  await expect.poll(charts).toEqual(["Active states: playing", "The active state is SYNCHRONIZED"]);
  await stage.look("machine-node");

  await stage.open("node/lobby");
  await expect.poll(charts).toEqual(["The active state is SYNCHRONIZED"]);
});

test.for([2, 12])("the tree's tooltip shows all %i regions of a parallel state", async (count) => {
  const regions = Array.from({ length: count }, (_, index) => `conveyor${index}`);
  const states = Object.fromEntries(regions.map((region) => [region, { initial: "running", states: { running: {} } }]));
  await showLobby(["m1"], createMachine({ type: "parallel", states }));
  await stage.open("tree");
  await stage.page.getByRole("gridcell", { name: "conveyor0.running" }).hover();
  const tooltip = (): Promise<string> =>
    stage.page.evaluate(`[...document.querySelectorAll("[title]:hover")].at(-1)?.title`);
  await expect.poll(async () => (await tooltip()).split(/,? /)).toEqual(regions.map((region) => `${region}.running`));
});

/** The characters of each name that are on the screen, and that neither a clipped box nor its ellipsis hides. */
const VISIBLE_NAMES = `[...document.querySelectorAll("[role=row] a")].map((link) => {
  const ELLIPSIS_PX = 12;
  const edgeOf = (box) => box.getBoundingClientRect().right - (box.scrollWidth > box.clientWidth ? ELLIPSIS_PX : 0);
  const texts = document.createTreeWalker(link, NodeFilter.SHOW_TEXT);
  const range = new Range();
  let visible = "";
  while (texts.nextNode()) {
    const text = texts.currentNode;
    const edge = Math.min(edgeOf(text.parentElement), edgeOf(link), innerWidth);
    for (let at = 0; at < text.length; at++) {
      range.setStart(text, at);
      range.setEnd(text, at + 1);
      if (range.getBoundingClientRect().right <= edge + 1) visible += text.data[at];
    }
  }
  return visible;
})`;

const LONG_IDS = [
  "3f2b8c1e-7a4d-4e9b-b6f0-5c8d2a1e9f47",
  "3f2b8c1e-7a4d-4e9b-b6f0-5c8d2a1e9f48",
  "9d41e6a0-02bc-47c3-8e15-aa70f3b6c2d9",
  ...["1", "2", "10", "11"].map((number) => `ranked-match-of-the-european-winter-season-${number}`),
  ...["a", "b"].map((letter) => `${letter}-ranked-match-of-the-european-winter-season`),
  ...["east", "west"].flatMap((side) =>
    [1, 2].map((n) => `customer-production-cluster-${side}-ingest-worker-${n}-blue`),
  ),
];

const VIEWS = [
  { width: 1280, route: "tree" },
  { width: 1280, route: "tree?q=lobby" },
  { width: 390, route: "tree?q=lobby" },
  { width: 390, route: "tree" },
];

test.for(sample(VIEWS, 2))(
  "long ids look different from each other at $width pixels, in $route",
  async ({ width, route }) => {
    const { page } = stage;
    await page.setViewportSize({ width, height: 1_200 });
    await showLobby(LONG_IDS);
    await stage.open(route);
    const wholeName = `${route === "tree" ? "" : "lobby."}${LONG_IDS[0]}`;
    await page.getByRole("link", { name: wholeName, exact: true }).waitFor();
    await expect.poll(async () => new Set(await page.evaluate<string[]>(VISIBLE_NAMES)).size).toBe(LONG_IDS.length + 1);
    await stage.look(`long-ids-${width}-${route === "tree" ? "nested" : "flat"}`);
  },
);
