/** Live actors in replicas on a real PostgreSQL server. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { liveKind, startApp } from "../../src/app.js";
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

it("gives a member no broadcast of another replica after it has left", async () => {
  await using server = await startPostgres(await findPostgres());
  const options = { ...OPTIONS, storage: server.connectionString };
  await using sender = await startApp(options);
  await using holder = await startApp(options);
  const seen: string[] = [];
  // The first member blocks for so long that the delivery yields before the last one.
  const hear = ({ context }: { context: { id: string } }): void => {
    seen.push(context.id);
    if (context.id === "first") void last.leave("lobby").then(() => seen.push("last has left"));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 55);
  };
  const types = {} as { context: { id: string }; input: { id: string } };
  const kind = liveKind(
    "guest",
    createMachine({ types, context: ({ input }) => input, on: { say: { actions: hear } } }),
  );
  const joined = async (id: string) => {
    const guest = await holder.live.of(kind).start(id, { id });
    await guest.join("lobby");
    return guest;
  };
  await joined("first");
  await joined("second");
  const last = await joined("last");
  const lobby = sender.live.of(kind).room("lobby");
  await eventually(async () => expect(await lobby.members()).toHaveLength(3));

  await lobby.broadcast({ type: "say" });
  await eventually(() => expect(seen).toHaveLength(4));
  expect(seen.filter((each) => each.startsWith("last"))).toEqual(["last", "last has left"]);
});
