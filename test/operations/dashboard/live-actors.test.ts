/** Live actors of two replicas on PostgreSQL, as operators see them: in a real browser, the terminal and the inspector. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { createMachine } from "xstate";
import { clientOf } from "../../../src/actors/live/client.js";
import { ROOMS_KIND } from "../../../src/actors/live/rooms/feed-items.js";
import { type App, type AppOptions, liveKind, startApp } from "../../../src/app.js";
import { dashboard, type DashboardOptions } from "../../../src/dashboard.js";
import { Inspection, type InspectionPlan } from "../../../src/operations/dashboard/inspector/inspection.js";
import { recorder } from "../../app/shop.js";
import { runCli } from "../../cli/run-cli.js";
import { eventually } from "../../support/eventually.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { Stage } from "./stage.js";

const MARKUP = "<img src=x onerror=alert(1)>";
const ESCAPES = "\u001B[2J\u001B]0;title\u0007";
const ODD_IDS = [ESCAPES, "%", MARKUP, "Köln/CP 7.a", "a\nb?kind=x#y"];
const stage = new Stage();

const machine = createMachine({
  id: "charger",
  context: { socket: () => {}, plate: "K-AB 123", password: "hunter2" },
  initial: "idle",
  states: {
    idle: { on: { plug: "charging" } },
    charging: {
      tags: "busy",
      initial: "fast",
      on: { unplug: "idle" },
      states: { fast: { after: { 3_600_000: "trickle" } }, trickle: {} },
    },
  },
});
const charger = liveKind("charger", machine, { publicContext: ({ plate, password }) => ({ plate, password }) });

async function show(app: App, options: DashboardOptions = {}): Promise<void> {
  const server = await dashboard(app.node, { timeoutMs: PATIENCE_MS, ...options }).listen();
  onTestFinished(() => server.close());
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
}

const follow = (name: string) => stage.page.getByRole("link", { name, exact: true }).click();
const idLinks = () => stage.page.locator('section[aria-label="Actors"] td:first-child a');
const listedIds = () => idLinks().allTextContents();
const like = (fields: object): unknown => expect.objectContaining(fields);

/** Returns a function that runs rounds until all that the inspector was sent has such an event. */
function inspect(app: App, plan: Partial<InspectionPlan> = {}) {
  const defaults = { path: "grid", actorsMax: 200, heartbeats: false, payloads: false };
  const inspection = new Inspection(app.node, { ...defaults, ...plan });
  const received: unknown[] = [];
  onTestFinished(() => inspection.close());
  return (wanted: object) =>
    eventually(async () => {
      const { events, status } = await inspection.round();
      received.push(...events);
      expect(received).toContainEqual(like(wanted));
      return { status, text: JSON.stringify(received) };
    });
}

describe("live actors", () => {
  let postgres: Postgres;
  let revealing: App;
  let discreet: App;

  const optionsOf = (schema: string): AppOptions => ({
    name: "grid",
    storage: postgres.connectionString,
    schema,
    failoverMs: 60_000,
    logger: recorder().logger,
  });
  const cli = (args: readonly string[], code = 0, schema = "grid") =>
    runCli(["live", ...args, "--schema", schema, "--timeout-ms", String(PATIENCE_MS)], {
      code,
      env: { FRACTAL_TREE_STORAGE: postgres.connectionString },
    });

  beforeAll(async () => {
    postgres = await startPostgres(await findPostgres());
    revealing = await startApp({ ...optionsOf("grid"), parts: { node: { revealPayloads: true } } });
    discreet = await startApp(optionsOf("grid"));
    const plain = Array.from({ length: 30 }, (_, place) => `cp-${10 + place}`);
    await Promise.all(plain.map((id) => discreet.live.of(charger).start(id)));
    for (const id of ODD_IDS) await (await revealing.live.of(charger).start(id)).send({ type: "plug" });
  });

  afterAll(async () => {
    await discreet.stop();
    await revealing.stop();
    await postgres[Symbol.asyncDispose]();
  });

  test("the dashboard counts them by state, and lists them in pages and by state", async () => {
    await show(discreet);
    await stage.open("actors");
    await stage.sees(/charger\s+35\s+idle: 30\s+charging: 5\s+charging.fast: 5\s+2/, "Live actors");
    await stage.look("live-kinds");
    await follow("charger");
    await expect.poll(listedIds).toHaveLength(25);
    expect(await stage.page.locator('[data-state="idle"] > .count').textContent()).toBe("30");
    await stage.look("live-actors");
    await follow("Next page");
    await expect.poll(listedIds).toEqual(Array.from({ length: 10 }, (_, place) => `cp-${30 + place}`));
    await stage.page.getByLabel("Filter by state").selectOption("charging.fast");
    await expect.poll(listedIds).toEqual(ODD_IDS);
  });

  test("any id stays text, and leads to its actor's statechart and events", async () => {
    await show(discreet);
    for (const [place, id] of ODD_IDS.entries()) {
      await stage.open("live-actors/charger?state=charging");
      await idLinks().nth(place).click();
      await stage.sees(/plug\s+charging.fast[^]*\(start\)\s+idle/, "Recent events");
      expect(await stage.page.locator("h1").textContent()).toBe(`charger ${id}`);
      expect(await stage.page.locator("main img").count()).toBe(0);
    }
    await stage.page.locator('.lit[data-state="charging.fast"]').waitFor();
  });

  test("a context needs the consent of both the dashboard and the replica", async () => {
    const route = `live-actor/${encodeURIComponent(MARKUP)}?kind=charger`;
    await show(discreet);
    await stage.open(route);
    await stage.sees("Withheld", "Context");
    await show(discreet, { payloads: { hide: ["password"] } });
    await stage.open(route);
    await stage.sees(/K-AB 123[^]*\[hidden\]/, "Context");
    expect(await stage.page.content()).not.toContain("hunter2");
    await stage.look("live-actor", "light");
    await stage.open("live-actor/cp-10?kind=charger");
    await stage.sees("only with the option parts.node.revealPayloads", "Context");
  });

  test("an actor's screen follows its id through a start and an end", async () => {
    await show(discreet);
    await stage.open("live-actor/late?kind=charger");
    await stage.sees("No replica runs this live actor");
    const here = await revealing.live.of(charger).start("late");
    await stage.sees("(start)", "Recent events");
    await here.stop();
    await stage.sees("No replica runs this live actor");
    expect(await stage.page.locator(".machine-chart").count()).toBe(0);
    await stage.open("live-actors/unknown");
    await stage.sees("No replica runs a live actor of this kind");
  });

  test("the command counts, lists and explains them, and prints no control character of an id", async () => {
    expect((await cli(["kinds"])).stdout).toMatch(/charger +2 +35 +charging 5, charging.fast 5, idle 30/);
    const table = (await cli(["list", "charger", "--state", "charging"])).stdout;
    expect(table.trimEnd().split("\n")).toHaveLength(1 + ODD_IDS.length);
    const rows = JSON.parse((await cli(["list", "charger", "--limit", "5", "--json"])).stdout) as { id: string }[];
    expect(rows.map(({ id }) => id)).toEqual(ODD_IDS);
    const explained = (await cli(["explain", "charger", ESCAPES])).stdout;
    expect(explained).toMatch(/is active in the state charging.fast\ncontext: [^]*timer: [^]*plug -> charging.fast/);
    const { stderr } = await cli(["explain", "charger", `${ESCAPES}gone`], 1);
    expect(stderr).toContain("no replica runs the live actor charger");
    expect((table + explained + stderr).replaceAll("\n", "")).not.toMatch(/\p{Cc}/u);
  });

  test("the inspector shows ten of a kind, without contexts", async () => {
    const gets = inspect(discreet);
    const { status, text } = await gets({ type: "@xstate.actor", sessionId: `live:charger/${MARKUP}` });
    expect(status).toContain("Live actors shown: 10");
    expect(text).not.toContain("K-AB");
  });

  test("the inspector follows a named actor from its start to its end", async () => {
    const gets = inspect(discreet, { liveActors: ["charger/Bonn/1"], payloads: true });
    const sessionId = "live:charger/Bonn/1";
    const here = await revealing.live.of(charger).start("Bonn/1");
    await gets({ type: "@xstate.actor", sessionId, snapshot: like({ context: like({ plate: "K-AB 123" }) }) });
    await here.send({ type: "plug" });
    await gets({ sessionId, event: { type: "plug" }, snapshot: like({ value: { charging: "fast" } }) });
    await here.stop();
    const { status } = await gets({ sessionId, snapshot: like({ status: "stopped" }) });
    expect(status).toContain("Live actors shown: 0");
  });

  test("the dashboard lists the largest rooms and their members, and meta is a payload", async () => {
    const guest = liveKind("guest", createMachine({}));
    const ids = [...ODD_IDS, ...Array.from({ length: 22 }, (_, place) => `g-${10 + place}`)];
    for (const id of ids) {
      const here = await revealing.live.of(guest).start(id);
      await here.join(`a/${MARKUP}`, { name: "Ada", password: "hunter2" });
      if (id === MARKUP) await here.join("%");
    }
    await show(discreet, { payloads: { hide: ["password"] } });
    await stage.open("live-actors/guest");
    await stage.sees(/2 in all[^]*onerror=alert\(1\)>\s+27\s+%\s+1/, "Largest rooms");
    await stage.look("live-rooms");
    await follow(`a/${MARKUP}`);
    await stage.sees(/27 in all[^]*Ada[^]*\[hidden\]/, "Members");
    expect(await stage.page.content()).not.toContain("hunter2");
    expect(await stage.page.locator("main img").count()).toBe(0);
    await stage.look("live-room");
    await follow("Next page");
    await expect.poll(() => stage.page.locator("td a").allTextContents()).toEqual(["g-30", "g-31"]);
    await show(discreet);
    await stage.open(`room/${encodeURIComponent(`a/${MARKUP}`)}?kind=guest`);
    await stage.sees("withheld", "Members");
    await stage.open("room/%25?kind=charger");
    await stage.sees("This room has no members");
    expect(await clientOf(discreet.node).locator.hosts(ROOMS_KIND)).toEqual([revealing.node.path]);
    expect((await cli(["members", "guest", `a/${MARKUP}`])).stdout).toMatch(/g-31 +\{"name":"Ada"/);
  });

  test("the command shows rooms, and no meta without revealPayloads", async () => {
    await using app = await startApp(optionsOf("discreet"));
    const here = await app.live.of(charger).start("new");
    expect(JSON.parse((await cli(["rooms", "charger", "--json"], 0, "discreet")).stdout)).toEqual([]);
    await here.join(ESCAPES, "secret");
    const { stdout } = await cli(["rooms", "charger"], 0, "discreet");
    expect(stdout).toMatch(/^ROOM +MEMBERS\n\P{Cc}+ 1\n$/u);
    expect((await cli(["members", "charger", ESCAPES], 0, "discreet")).stdout).toMatch(/^MEMBER +META\nnew +-\n$/);
  });
});
