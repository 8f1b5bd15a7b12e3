import { expect, test } from "vitest";
import { sequential } from "../../src/workflows.js";
import { MINUTE, scheduledTree } from "./kit.js";

test('missed: "skip" does not drop a tick that is late because the run that it replaces is undoing', async () => {
  const { world, timetable, flows, toNextMinute } = await scheduledTree();
  const calls: string[] = [];
  flows.register("lock", () => void calls.push("lock"));
  flows.register("unlock", () => new Promise<void>((resolve) => world.clock.setTimeout(resolve, 20_000)));
  const workflow = sequential({ id: "lock", undo: "unlock" }, { id: "wait", sleep: 10 * MINUTE });
  const policies = { overlap: "replace", missed: "skip", graceMs: 5_000 } as const;
  await world.settle(timetable.declare("report", { everyMs: MINUTE, ...policies, workflow }));
  await toNextMinute();
  await toNextMinute(30_000);
  expect(calls).toEqual(["lock", "lock"]);
});
