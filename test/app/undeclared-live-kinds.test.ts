/** These run in real time, because the sender loads the code for live actors only when it needs that. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind, sendToActor } from "../../src/app.js";
import { createNode, machineAt, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting } from "../../src/services.js";

it("a child's last step reaches a live actor of a kind that its process has not declared", async () => {
  const heard: string[] = [];
  const room = createMachine({ on: { note: { actions: ({ event }) => void heard.push(event.type) } } });
  const finish = { target: "done", actions: sendToActor("undeclared-room", "lobby", { type: "note" }) };
  const machine = createMachine({ initial: "open", states: { open: { on: { finish } }, done: { type: "final" } } });
  const common = { transport: memoryTransport(), logger: "silent" } as const;
  await using shop = createNode({ path: "shop", ...common, ...hosting(memoryLog()) });
  await using jobs = createNode({ path: "shop.jobs", ...common, children: [{ id: "job", machine }] });
  await Promise.all([shop.start(), jobs.start()]);
  await jobs.until("SYNCHRONIZED");
  // The copy has a name that nothing has declared.
  const rooms = liveActors(shop).of({ ...liveKind("declared-room", room), name: "undeclared-room" });
  await rooms.start("lobby");

  await machineAt(jobs, "shop.jobs.job").send({ type: "finish" });
  await expect.poll(() => heard).toEqual(["note"]);
});
