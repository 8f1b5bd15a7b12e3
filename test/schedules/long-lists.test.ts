/** Each page of a list reads all schedules, so the number of pages decides what a long list costs. */
import { expect, onTestFinished, test, vi } from "vitest";
import { ServiceClient } from "../../src/coordination/client/client.js";
import { scheduledTree, targetOf } from "./kit.js";
import { MachineHost } from "./machine-host.js";

const TIMING = { everyMs: 365 * 86_400_000 };

function namesOf(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `s${String(index).padStart(4, "0")}`);
}

test("a list of 2,050 schedules takes pages that double, and has each schedule once", async () => {
  const { world, timetable } = await scheduledTree();
  const names = namesOf(2_050);
  const declare = (name: string) => timetable.declare(name, { ...TIMING, ...targetOf("task") });
  await world.settle(Promise.all(names.toReversed().map(declare)));
  const ask = vi.spyOn(ServiceClient.prototype, "ask");
  onTestFinished(() => ask.mockRestore());
  const listed = await world.settle(timetable.list({ offset: 10, limit: 3_000 }));
  expect(listed.map(({ name }) => name)).toEqual(names.slice(10));
  expect(ask).toHaveBeenCalledTimes(6);
});

test("a request without a pageFactor gets a page of 50", () => {
  const host = new MachineHost(0);
  const target = { kind: "task", name: "report", wish: { id: "", type: "report" } } as const;
  const spec = { timing: TIMING, target, overlap: "allow", missed: "latest", graceMs: 60_000 } as const;
  for (const name of namesOf(51)) host.decide({ type: "schedule.declare", name, spec, isPaused: false });
  const page = host.decide({ type: "schedule.list", prefix: "", after: "", limit: 100 });
  expect(page).toMatchObject({ schedules: namesOf(50).map((name) => ({ name })), hasMore: true });
});
