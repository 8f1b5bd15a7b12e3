/** Live actors in replicas on a real PostgreSQL server. */
import { expect, it } from "vitest";
import { startApp } from "../../src/app.js";
import { charger, quiet, statesOf } from "../actors/live/kit.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const OPTIONS = { name: "grid", failoverMs: 5_000, logger: quiet };

it("keeps live actors through an outage and a change of the root", async () => {
  await using server = await startPostgres(await findPostgres());
  const options = { ...OPTIONS, storage: server.connectionString };
  await using first = await startApp(options);
  await using second = await startApp(options);
  await using third = await startApp(options);
  const [holder, caller] = [second.live.of(charger), third.live.of(charger)];
  const here = await holder.start("before");
  const states = statesOf(caller.watch("before"));
  await eventually(() => expect(states).toEqual(["idle"]));

  await server.crash();
  await here.send({ type: "start" });
  await holder.start("during");
  await holder.start("later");
  expect((await holder.send("during", { type: "start" })).value).toBe("charging");
  await server.restart(0);
  expect((await caller.get("before"))?.value).toBe("charging");
  await eventually(async () => expect((await caller.get("during"))?.value).toBe("charging"));

  const stopped = first.stop();
  for (let item = 0; item < 50; item++) await caller.send("before", { type: "add", item });
  await stopped;
  expect(await caller.count()).toEqual({ total: 3, byState: { charging: 2, idle: 1 } });
  expect((await caller.get("before"))?.context.seen).toHaveLength(50);
  await eventually(() => expect(states).toHaveLength(52));
  expect(states).not.toContain(null);
});
