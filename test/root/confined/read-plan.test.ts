import { expect, test } from "vitest";
import { EMPTY_GRANT } from "../../../machines/grants/grant.js";
import { PARTS } from "../../../src/coordination/host/host-contract.js";
import { planRead } from "../../../src/root/confined/read-plan.js";

const SCOPE = { path: "hq.leeds", grant: EMPTY_GRANT };
const DESCRIBE = { type: "task.describe", id: "refund" };
const PLAIN_READ = { service: "tasks", request: { ...DESCRIBE, withCheckpoints: false } };
const UNGRANTABLE = { kind: "ungrantable", refusal: { code: "FORBIDDEN" }, isReported: true };

test.for<[service: string, request: unknown, plan: object]>([
  [PARTS, { id: "1", offset: 100 }, { kind: "part" }],
  ["tasks", { type: "checkpoints.locate" }, { kind: "location" }],
  ["tasks", { ...DESCRIBE, withCheckpoints: true }, { kind: "withCheckpoints", plainRead: PLAIN_READ }],
  ["tasks", DESCRIBE, { kind: "plain" }],
  ["store", { type: "store.get", key: "menu", withCheckpoints: true }, { kind: "plain" }],
  ["tasks", { type: "checkpoints.sweep", task: "refund" }, UNGRANTABLE],
  ["tasks", { type: "task.list", withCheckpoints: true }, UNGRANTABLE],
  ["tasks", null, UNGRANTABLE],
  ["store", { type: "checkpoints.locate" }, UNGRANTABLE],
  ["barriers", { type: "barrier.list" }, UNGRANTABLE],
  ["tasks", { type: "queue.list" }, { ...UNGRANTABLE, isReported: false }],
])("plans the read %s %j as %j", ([service, request, plan]) => {
  expect(planRead(SCOPE, { service, request })).toMatchObject(plan);
});
