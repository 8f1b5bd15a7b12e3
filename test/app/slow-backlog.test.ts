/** Tasks that need the backlog while every commit takes nearly a fifth of `failoverMs`. In virtual time. */
import { describe, expect, it, vi } from "vitest";
import { NO_CREATOR, NOT_CREATED } from "../../machines/tasks/backlog/contract.js";
import type { App } from "../../src/app.js";
import { sleep } from "../../src/base/async/sleep.js";
import { simulatedBacklog } from "../tasks/backlog/simulation/simulated-backlog.js";
import { SimulatedTable } from "../tasks/backlog/simulation/simulated-table.js";
import { sample } from "../support/sample.js";
import { Fleet } from "./fleet.js";

type Call = (app: App) => Promise<unknown>;

const COMMIT_MS = 1_900;
const limit = { key: "account", max: 1 };

async function slowFleet(seed: number) {
  const fleet = new Fleet(seed);
  const { clock, random } = fleet.world;
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  fleet.backlog = simulatedBacklog(table);
  const three = await fleet.startThree();
  const write = table.write.bind(table);
  vi.spyOn(table, "write").mockImplementation((...change) => sleep(clock, COMMIT_MS).then(() => write(...change)));
  // PostgreSQL returns a short batch only of large rows.
  vi.spyOn(table, "readInbox").mockImplementation(async (count) => table.inbox.slice(0, count));
  fleet.setCommitMs(COMMIT_MS);
  return { fleet, table, three };
}

/** Returns the longest wait of a create in 90 seconds of load. `beside` gets a replica every 30 seconds. */
async function longestCreateMs(seed: number, beside: Call = async () => {}) {
  const { fleet, table, three } = await slowFleet(seed);
  const { clock } = fleet.world;
  const waits: Promise<number>[] = [];
  const others: Promise<unknown>[] = [];
  for (let count = 0; count < 60; count++) {
    table.insert({ id: `committed-${count}`, task: ["double", { limit }, null, NO_CREATOR, NOT_CREATED, null] })();
    if (count % 20 === 5) others.push(beside(three[others.length as 0 | 1 | 2].app));
    for (const { app, host } of three) {
      const calledMs = clock.now();
      const creating = app.tasks.create({ type: "double", input: 1, id: `${host.name}-${count}`, limit });
      waits.push(creating.then(() => clock.now() - calledMs));
    }
    await fleet.world.run(1_500);
  }
  await fleet.within(600_000, Promise.all(others));
  return Math.max(...(await fleet.within(600_000, Promise.all(waits))));
}

describe.each(sample([1, 2], 1))("creates with ids and a limit of 1 (seed %i)", (seed) => {
  it("are answered within five commits", async () => {
    expect(await longestCreateMs(seed)).toBeLessThan(5 * COMMIT_MS);
  });

  it.each<[string, Call]>([
    ["redriveMany", (app) => app.tasks.redriveMany()],
    ["cancelMany of another type", (app) => app.tasks.cancelMany({ type: "other" })],
    ["cancelMany of a state", (app) => app.tasks.cancelMany({ state: "delayed" })],
    ["queues", (app) => app.tasks.queues()],
    ["list", (app) => app.tasks.list()],
  ])("are answered within seven commits beside %s", async (_name, beside) => {
    expect(await longestCreateMs(seed, beside)).toBeLessThan(7 * COMMIT_MS);
  });

  it("also wait for the one write that makes stats exact", async () => {
    expect(await longestCreateMs(seed, (app) => app.tasks.stats())).toBeLessThan(10 * COMMIT_MS);
  });
});

it.each([{ type: "other" }, { state: "waiting" }] as const)(
  "a slow cancelMany(%o) ends only earlier tasks",
  async (selection) => {
    const { fleet, table, three } = await slowFleet(1);
    const { tasks } = three[1].app;
    table.insert({ id: "committed", task: ["other", null, null, NO_CREATOR, NOT_CREATED, null] })();
    const calls: Promise<unknown>[] = [tasks.create({ type: "other", id: "earlier" })];
    await fleet.world.run(100);
    calls.push(tasks.cancelMany(selection));
    await fleet.world.run(100);
    calls.push(tasks.create({ type: "other", id: "later" }));
    await fleet.within(600_000, Promise.all(calls));

    const found = await fleet.within(
      600_000,
      Promise.all(["committed", "earlier", "later"].map((id) => tasks.get(id))),
    );
    expect(found.map((task) => task?.state)).toEqual(["cancelled", "cancelled", "waiting"]);
  },
);

it("a resume does not start the tasks of an earlier, slow cancelMany", async () => {
  const { fleet, table, three } = await slowFleet(1);
  const { tasks } = three[1].app;
  await fleet.within(60_000, tasks.pause("double"));
  const { id } = await fleet.within(60_000, tasks.create({ type: "double", input: 1 }));
  table.insert({ id: "committed", task: ["other", null, null, NO_CREATOR, NOT_CREATED, null] })();

  await fleet.within(
    600_000,
    Promise.all([tasks.cancelMany({ type: "double", state: "waiting" }), tasks.resume("double")]),
  );

  expect(await fleet.within(60_000, tasks.get(id))).toMatchObject({ state: "cancelled" });
});

it("a slow redriveMany of cancelled tasks does not undo a later cancel", async () => {
  const { fleet, table, three } = await slowFleet(1);
  const { tasks } = three[1].app;
  const { id } = await fleet.within(60_000, tasks.create({ type: "other" }));
  table.insert({ id: "committed", task: ["other", null, null, NO_CREATOR, NOT_CREATED, null] })();

  await fleet.within(600_000, Promise.all([tasks.redriveMany({ state: "cancelled" }), tasks.cancel(id)]));

  expect(await fleet.within(60_000, tasks.get(id))).toMatchObject({ state: "cancelled" });
});

it("a create that exceeds the flow window overtakes a slow redriveMany", async () => {
  const { fleet, table, three } = await slowFleet(1);
  const { tasks } = three[1].app;
  await fleet.within(60_000, tasks.create({ type: "other" }));
  table.insert({ id: "committed", task: ["other", null, null, NO_CREATOR, NOT_CREATED, null] })();

  const redriving = tasks.redriveMany().then(() => "redrive");
  const creating = tasks.create({ type: "other", input: "x".repeat(50_000) }).then(() => "create");

  expect(await fleet.within(600_000, Promise.race([redriving, creating]))).toBe("create");
  await fleet.within(600_000, redriving);
});
