import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { memoryTransport } from "../../../src/index.js";
import { raftLog } from "../../../src/raft.js";
import { failures } from "../../../src/log/raft/failures.js";
import { answerOperators, raftOperator } from "../../../src/log/raft/operator.js";
import { scratchFolder } from "./folders.js";

// After "replace a c", "remove b" failed with "member a has ended": a had been the first to answer.
it("an order goes to another member when the first one ends over it", async () => {
  using folder = scratchFolder();
  await using log = raftLog({ dir: folder.path });
  const [transport, view] = [memoryTransport(), await log.status()];
  const asked: string[] = [];
  for (const member of ["a", "c"]) {
    answerOperators(transport, {
      member,
      cluster: null,
      readBackup: async () => null,
      status: async () => ({ ...view, member, leader: "b" }),
      carryOut: async () => {
        asked.push(member);
        if (member === "a") throw failures.removed({ member, dir: "data" });
      },
    });
  }
  await raftOperator(transport).remove("b");
  expect(asked).toEqual(["a", "c"]);
});

it("reports a second cluster that answers after all members of the first", async () => {
  using folder = scratchFolder();
  await using log = raftLog({ dir: folder.path });
  const [transport, view] = [memoryTransport(), await log.status()];
  const answer = (cluster: string, ready: () => Promise<unknown>) =>
    answerOperators(transport, {
      member: view.member,
      cluster,
      readBackup: async () => null,
      status: () => ready().then(() => ({ ...view, cluster })),
      carryOut: async () => {},
    });
  answer("first", async () => {});
  answer("second", () => setImmediate().then(() => setImmediate()));
  const views = await raftOperator(transport).status();
  expect(views.map(({ cluster = "" }) => cluster).toSorted()).toEqual(["first", "second"]);
});
