/** The demo of durable actors as users run it. */
import { expect, it } from "vitest";
import { audit } from "../../src/cli/demos/actors/audit.js";
import { processesOf, runCli } from "./run-cli.js";

it("accounts for every event and timer although two hosts are killed", async () => {
  const { stdout } = await runCli(["actors"]);
  expect(stdout).toContain("500 events and 200 timers: 0 lost, 0 doubled");
  expect(stdout).toMatch(/(shop\.\w) is killed[^]*continues on (?!\1)shop\.\w[^]*result +ok\n$/);
});

it("does the same with processes and JetStream, as one line of JSON, and leaves no process", async () => {
  const { stdout, pid } = await runCli(["actors", "--processes", "--json"]);
  expect(JSON.parse(stdout)).toMatchObject({ ok: true, events: 500, timersFired: 200, lost: 0, doubled: 0, killed: 2 });
  expect(await processesOf(pid)).toEqual([]);
});

it("counts missing and repeated events and timers", () => {
  const records = [
    { acknowledged: ["tea", "payment"], journal: ["tea", "tea", "reminder", "shipment", "reminder"] },
    { acknowledged: ["tea"], journal: ["tea", "reminder"] },
  ];
  expect(audit(records)).toEqual({ orders: 2, events: 3, timersFired: 4, lost: 2, doubled: 2 });
});
