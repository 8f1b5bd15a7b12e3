/** An id that is used twice. */
import { expect, it } from "vitest";
import { type OpenBackend, openStage } from "./stage.js";

const fulfil = { name: "fulfil", steps: [{ id: "ship" }] };
const reimburse = { name: "reimburse", steps: [{ id: "refund" }] };
const executors = { ship: () => "parcel", refund: () => "money" };
const CONFLICT = { existing: "fulfil", requested: "reimburse" };

export function testIds(open: OpenBackend): void {
  it("rejects run() with the id of another workflow's run, and accepts another version", async () => {
    const { flows } = await openStage(open, { executors });
    const first = flows.run(fulfil, { id: "7" });
    await expect(flows.run(reimburse, { id: "7" })).rejects.toMatchObject({ code: "ID_CONFLICT", ...CONFLICT });
    await first;
    await expect(flows.run(reimburse, { id: "7" })).rejects.toThrow(/fulfil.*reimburse/);
    const { output } = await flows.run({ ...reimburse, name: "fulfil", version: 2 }, { id: "7" });
    expect(output).toEqual({ ship: "parcel" });
  });

  it("rejects create() and start() with the id of another workflow's run, and leaves that run alone", async () => {
    const { flows, effect, effects } = await openStage(open, { executors });
    for (const workflow of [fulfil, fulfil]) await flows.create(workflow, { id: "7" });
    await expect(flows.create(reimburse, { id: "7" })).rejects.toMatchObject(CONFLICT);
    await expect(flows.start(reimburse, { id: "7", writes: [effect("refunded")] })).rejects.toMatchObject(CONFLICT);
    expect(await flows.get("7")).toMatchObject({ name: "fulfil", status: "pending", version: 1 });
    expect(await effects()).toEqual([]);
  });
}
