/** `fairKey` and `limits` as users give them. */
import { expect, test } from "vitest";
import { type RunningTask, tasks } from "../../src/services.js";
import { toWish } from "../../src/tasks/task-options.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";
import { MINUTE, scheduledTree } from "../schedules/kit.js";

const OWN = { key: "own", max: 1 };
const TOTAL = { key: "total", max: 2 };

test.for(ENGINES)("$name: tenants take turns under a total rate", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  const starts: (readonly [id: string, atMs: number])[] = [];
  const limits = [TOTAL, { key: "total", max: 1, perMs: 1_000 }];
  for (const id of ["a1", "a2", "a3", "a4", "a5", "b1", "b2"])
    await world.settle(tasks(shop).create({ type: "mail", id, fairKey: id.charAt(0), limits }));
  expect(await world.settle(tasks(shop).get("b1"))).toMatchObject({ fairKey: "b", limits, state: "limited" });
  const mail = ({ id }: RunningTask): void => void starts.push([id, world.nowMs]);
  await world.settle(tasks(a).work({ mail }, { slots: 5 }));
  await world.run(10_000);
  expect(starts.map(([id]) => id)).toEqual(["a1", "a2", "a3", "b1", "a4", "b2", "a5"]);
  expect(starts.slice(1).every(([, atMs], index) => atMs - (starts[index]?.[1] ?? 0) >= 1_000)).toBe(true);
});

test("the task of a schedule has its fair key and limits", async () => {
  const { world, timetable, node } = await scheduledTree({});
  const task = { type: "unhandled", fairKey: "a", limits: [OWN] };
  await world.settle(timetable.declare("report", { cron: "* * * * *", task }));
  await world.run(MINUTE + 10_000);
  const [first] = await world.settle(tasks(node).list({ type: "unhandled" }));
  expect(await world.settle(tasks(node).get(first?.id ?? ""))).toMatchObject(task);
});

test("the tightest limit of each kind goes first, and an empty list stores nothing new", () => {
  const rate = { key: "r", max: 5, perMs: 10 };
  expect(toWish({ type: "t", limits: [rate, TOTAL], limit: OWN })).toEqual({
    id: "",
    type: "t",
    limits: [rate, OWN, TOTAL],
  });
  expect(toWish({ type: "t", limits: [], limit: OWN })).toEqual({ id: "", type: "t", limit: OWN });
});

test.for<readonly [object, string]>([
  [{ fairKey: "" }, "fairKey"],
  [{ fairKey: 7 }, "fairKey"],
  [{ limits: OWN }, "limits"],
  [{ limits: [null] }, "limits[0]"],
  [{ limits: [OWN, { key: "k", max: 0 }] }, "limits[1].max"],
  [{ limits: [{ max: 1, perMs: 5 }] }, "limits[0].key"],
  [{ limits: [{ ...OWN, perMs: -1 }] }, "limits[0].perMs"],
  [{ limits: [OWN], limit: { ...OWN, max: 3 } }, "limits"],
  [{ limits: Array.from({ length: 9 }, (_, key) => ({ key: String(key), max: 1 })) }, "limits"],
])("%j is rejected", ([options, option]) => {
  expect(() => toWish({ type: "t", ...options })).toThrow(expect.objectContaining({ option }));
});
