/** In a rolling deploy, a client of a later release may send a request that the root does not know. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { clientOf } from "../../src/coordination/client/client.js";
import { barriers } from "../../src/services.js";
import { hostedTree } from "./kit.js";

const TOO_OLD = { status: "refused", refusal: { code: "ROOT_TOO_OLD" } };

let tree: Awaited<ReturnType<typeof hostedTree>>;
beforeAll(async () => {
  tree = await hostedTree();
  await tree.world.settle(barriers(tree.a).open("present", { participants: 2 }));
});
afterAll(async () => {
  await tree.world.end(tree.a, tree.b);
  await tree.world.end(tree.shop);
});

describe.for([
  ["store", { type: "store.later" }],
  ["locks", { type: "lock.later", prefix: "" }],
  ["barriers", { type: "barrier.later", name: "present" }],
  ["barriers", { type: "barrier.later", name: "absent" }],
  ["elections", { type: "election.later", name: "leader" }],
  ["workstreams", { type: "group.later", group: "absent" }],
  ["workstreams", { type: "attempt.later", token: 1 }],
  ["tasks", { type: "task.later", withCheckpoints: true }],
] as const)("%s rejects %j with ROOT_TOO_OLD", ([service, request]) => {
  test("as a read", async () => {
    const outcome = clientOf(tree.a).ask({ service, request });
    expect(await tree.world.settle(outcome)).toMatchObject(TOO_OLD);
  });

  test("under a lease", async () => {
    const outcome = clientOf(tree.a).underAnyLease((lease) => lease.propose({ service, request }));
    expect(await tree.world.settle(outcome)).toMatchObject(TOO_OLD);
  });
});
