import { expect, test } from "vitest";
import { originOfId } from "../../../machines/grants/task-ids.js";

const leaseOf = (prefix: string) => String(Number.parseInt(prefix, 36));

test.each([
  ["k3f9a0.1z", { type: "ownLease" }],
  ["k3f99z.1", { type: "earlierLease", lease: leaseOf("k3f99z") }],
  ["k3f9a1.1", { type: "other" }],
  ["bill.17", { type: "other" }],
  ["k3f9a0", { type: "other" }],
  ["k3f9a0.1.2", { type: "other" }],
])("under the lease k3f9a0, the id %s has the origin %j", (id, origin) => {
  expect(originOfId(id, leaseOf("k3f9a0"))).toEqual(origin);
});
