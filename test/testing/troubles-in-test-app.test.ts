/** Troubles follow the date that `pass` moves. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { testApp } from "../../src/testing/index.js";
import { logbook } from "../tree/node/kit.js";

it("shows and clears a replica's trouble", async () => {
  await using app = await testApp({ name: "shop", logger: logbook().logger });
  app.node.setTrouble("no printer");
  await app.pass(3_000);
  expect(app.node.health.trouble).toMatch(/no printer/);
  app.node.setTrouble(null);
  await app.pass(1_000);
  expect(app.node.health.trouble).toBeUndefined();
});

it("logs the begin and the end of a listed child's crashes", async () => {
  const { lines, logger } = logbook();
  let isBroken = true;
  const entry = (): void => {
    if (isBroken) throw new Error("no signal");
  };
  const venue = {
    id: "venue",
    machine: createMachine({}),
    machineOptions: { children: () => [{ id: "quote" }] },
    supervision: { template: { machine: createMachine({ entry }) } },
  };
  const events = (): unknown[] => lines.map(({ event }) => event);
  await using app = await testApp({ name: "shop", logger, children: [venue] });
  await app.pass(20_000);
  expect(events()).toContain("node.troubled");
  isBroken = false;
  await app.pass(600_000);
  expect(events()).toContain("node.untroubled");
});
