import { expect, test } from "vitest";
import { sequential } from "../../src/workflows.js";
import { MINUTE, scheduledTree } from "./kit.js";

test('overlap: "replace" starts the new run when the old one has undone its steps, and cancels that once', async () => {
  const { world, timetable, flows, toNextMinute } = await scheduledTree();
  const calls: string[] = [];
  flows.register("lock", () => void calls.push("lock"));
  flows.register("unlock", async () => {
    await new Promise<void>((resolve) => world.clock.setTimeout(resolve, 20_000));
    calls.push("unlock");
  });
  const workflow = sequential({ id: "lock", undo: "unlock" }, { id: "wait", sleep: 10 * MINUTE });
  await world.settle(timetable.declare("report", { cron: "* * * * *", overlap: "replace", workflow }));
  await toNextMinute();
  await toNextMinute(30_000);
  expect(calls).toEqual(["lock", "unlock", "lock"]);
  const [replaced] = await world.settle(flows.list({ status: "cancelled" }));
  const events = (await world.settle(flows.history(replaced?.id ?? ""))).flatMap((change) => change.events);
  expect(events.filter(({ type }) => type === "run.cancelled")).toHaveLength(1);
});
