/** The last `child.changed` of a child that leaves `children()`. */
import { beforeEach, expect, it } from "vitest";
import type { Node } from "../../../../src/index.js";
import { Fleet } from "../fleet-kit.js";

let fleet: Fleet;
beforeEach(() => void (fleet = new Fleet()));

/** Collects the changes at which the child was no longer listed. */
function removalsAt(node: Node): string[] {
  const removals: string[] = [];
  node.on("child.changed", ({ id, state }) => {
    if (!node.children().some((child) => child.id === id)) removals.push(`${id} ${state}`);
  });
  return removals;
}

it("reports a deleted child, whether supervised, declared or joined", async () => {
  const hq = fleet.node("hq", { children: [fleet.child("own"), { id: "declared" }] });
  const joined = fleet.node("hq.joined", { autonomous: true });
  const removals = removalsAt(hq);
  await fleet.run(15_000);
  await fleet.settle(Promise.all([hq.terminateChild("own"), joined.stop()]));
  expect(removals).toEqual([]);
  for (const id of ["own", "declared", "joined"]) hq.deleteChild(id);
  expect(removals).toEqual(["own absent", "declared absent", "joined absent"]);
});

it("reports a temporary child that has ended, and a joined child that has left", async () => {
  const hq = fleet.node("hq", { children: [{ ...fleet.child("job"), restart: "temporary" }] });
  const guest = fleet.node("hq.guest");
  const removals = removalsAt(hq);
  await fleet.run();
  await fleet.settle(hq.terminateChild("job"));
  await fleet.settle(guest.stop());
  expect(removals).toEqual(["job absent", "guest absent"]);
});

it("reports a joined child that does not come back", async () => {
  const hq = fleet.node("hq", { forgetJoinedAfterMs: 30_000 });
  const lost = fleet.node("hq.lost");
  const removals = removalsAt(hq);
  await fleet.run();
  fleet.host(lost).kill();
  await fleet.run(90_000);
  expect(removals).toEqual(["lost absent"]);
});

it("reports a child whose place a newcomer takes", async () => {
  const hq = fleet.node("hq", { childrenMax: 1 });
  const old = fleet.node("hq.old", { autonomous: true });
  const removals = removalsAt(hq);
  await fleet.run();
  await fleet.settle(old.stop());
  fleet.node("hq.new");
  await fleet.run();
  expect([removals, hq.children().map(({ id }) => id)]).toEqual([["old absent"], ["new"]]);
});
