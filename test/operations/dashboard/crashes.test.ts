/** A crashed machine's page in a real browser, and the way from an incident to a test. */
import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, actors, memoryActors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind } from "../../../src/app.js";
import { createNode, machineAt, type StartContext } from "../../../src/index.js";
import { replayCrash } from "../../../src/testing/index.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const stage = new Stage({ payloads: true });
const MARKUP = "<img src=x onerror=alert(1)>";

function totalOf(prices: readonly number[]): number {
  if (prices.length === 0) throw new Error(`the basket is empty ${MARKUP}`);
  return prices.reduce((sum, price) => sum + price);
}

const pay = { target: "paid", actions: assign({ total: ({ context }) => totalOf(context["prices"]) }) } as never;
const till = createMachine({
  id: "till",
  context: { prices: [], total: 0 },
  initial: "closed",
  states: {
    closed: { on: { open: "selling", wait: "waiting" } },
    selling: { on: { pay, clear: { actions: assign({ prices: [] }) } } },
    waiting: { after: { 1: pay } },
    paid: { on: { open: "selling" } },
  },
});

function litStates(): Promise<string[]> {
  return stage.page.evaluate<string[]>("[...document.querySelectorAll('.state.lit')].map((g) => g.dataset.state)");
}

/** Starts a till below a new supervisor, and crashes it. */
async function crashTill(id: string, options: object): Promise<string> {
  const children = [{ id: "till", machine: till }];
  const start = ({ path, transport }: StartContext) =>
    createNode({ ...PATIENT, path, transport, children, ...options });
  await stage.node("shop.shipping").startChild({ id, start });
  const path = `shop.shipping.${id}.till`;
  for (const type of ["open", "refund", "clear"]) await machineAt(stage.client, path).send({ type });
  await expect(machineAt(stage.client, path).send({ type: "pay" })).rejects.toThrow("the basket is empty");
  return path;
}

async function expectDownloadToReplay(): Promise<void> {
  const downloading = stage.page.waitForEvent("download");
  await stage.page.getByRole("button", { name: "Download the crash report" }).click();
  const report = await readFile(await (await downloading).path(), "utf8");
  await expect(replayCrash(till, report)).rejects.toThrow("the basket is empty");
}

test("a resting machine's page has the state of its crash, its last events and its report", async () => {
  const path = await crashTill("north", {
    revealPayloads: true,
    supervision: { childIntensity: 0, cooldownMs: 600_000 },
  });
  await stage.open(`machine/${path}`);
  await stage.sees(`The state machine crashed on pay in selling: the basket is empty ${MARKUP}`);
  await stage.sees("It is not running now.");
  await expect.poll(litStates).toEqual(["selling"]);
  await stage.sees(/pay.*shop._clients.*Crashed.*clear.*refund.*ignored.*open/s, "Recent events");
  await stage.checkAccessibility();
  await expectDownloadToReplay();
  await stage.look("crash");
});

test("an incident leads to the crash of a machine that runs again", async () => {
  const path = await crashTill("south", { revealPayloads: true });
  await machineAt(stage.client, path).until("closed");
  await stage.open(`incidents?path=${path}`);
  await stage.press(stage.page.getByRole("link", { name: "Open the last crash" }));
  await expect.poll(litStates).toEqual(["selling"]);
  await expectDownloadToReplay();
  await stage.press(stage.page.getByRole("link", { name: "show it as it is now" }));
  await expect.poll(litStates).toEqual(["closed"]);
  await stage.sees(/It crashed at .*the basket is empty.*Show that crash/s);
  await stage.checkAccessibility();
});

test("without revealPayloads the page has the crash, and names the option for a report", async () => {
  await stage.open(`machine/${await crashTill("west", {})}?show=crash`);
  await stage.sees("A crash report needs the option revealPayloads.");
  await expect.poll(litStates).toEqual(["selling"]);
});

test("a live actor that has crashed and a paused durable actor offer their reports", async () => {
  const start = ({ path, transport }: StartContext) =>
    createNode({ ...PATIENT, path, transport, revealPayloads: true });
  const host = start({ path: "shop.shipping.host", transport: stage.transport } as StartContext);
  await stage.node("shop.shipping").startChild({ id: "host", start: () => host });
  const live = await liveActors(host)
    .of(liveKind("kiosk", till, { restart: "transient" }))
    .start("k 1", undefined);
  await live.send({ type: "wait" });
  await stage.open("live-actor/k%201?kind=kiosk&show=crash");
  await expect.poll(litStates).toEqual(["waiting"]);
  await expectDownloadToReplay();

  await actors(host).host([actorKind("till", till, { retry: { maxAttempts: 1 } })], { state: memoryActors() });
  await actors(stage.client).of("till").send("t-1", { type: "wait" }, { create: {} });
  await stage.open("actor/t-1?kind=till");
  await stage.sees("the basket is empty");
  await expectDownloadToReplay();
});
