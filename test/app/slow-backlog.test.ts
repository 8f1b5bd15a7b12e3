/** Tasks that need the backlog while every commit takes nearly a fifth of `failoverMs`. In virtual time. */
import { expect, it, vi } from "vitest";
import { NO_CREATOR, NOT_CREATED } from "../../machines/tasks/backlog/contract.js";
import { sleep } from "../../src/base/async/sleep.js";
import { simulatedBacklog } from "../tasks/backlog/simulation/simulated-backlog.js";
import { SimulatedTable } from "../tasks/backlog/simulation/simulated-table.js";
import { Fleet } from "./fleet.js";

const COMMIT_MS = 1_900;
const limit = { key: "account", max: 1 };

it.each([1, 2])("creates with ids and a limit of 1 are answered within five commits (seed %i)", async (seed) => {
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

  const waits: Promise<number>[] = [];
  for (let count = 0; count < 60; count++) {
    table.insert({ id: `committed-${count}`, task: ["double", { limit }, null, NO_CREATOR, NOT_CREATED, null] })();
    for (const { app, host } of three) {
      const calledMs = clock.now();
      const creating = app.tasks.create({ type: "double", input: 1, id: `${host.name}-${count}`, limit });
      waits.push(creating.then(() => clock.now() - calledMs));
    }
    await fleet.world.run(1_500);
  }
  const longestMs = Math.max(...(await fleet.within(600_000, Promise.all(waits))));
  expect(longestMs).toBeLessThan(5 * COMMIT_MS);
});
