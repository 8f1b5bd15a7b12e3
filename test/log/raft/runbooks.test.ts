/** The procedures of docs/operations/raft.md, interrupted, repeated and run on all machines, in virtual time. */
import { expect, it } from "vitest";
import type { RaftLog } from "../../../src/raft.js";
import { get, lead, put, three } from "./kit.js";
import { Cluster } from "./simulation/cluster.js";

const CHANGES: Record<string, readonly [(log: RaftLog) => Promise<void>, object]> = {
  add: [(log) => log.add("d"), { voters: ["a", "b", "c", "d"] }],
  "add a learner": [(log) => log.add("d", { learner: true }), { learners: ["d"] }],
  remove: [(log) => log.remove("c"), { voters: ["a", "b"] }],
  replace: [(log) => log.replace("c", { by: "d" }), { voters: ["a", "b", "d"] }],
  transfer: [(log) => log.transfer("b"), { leader: "b" }],
};

it.each(Object.entries(CHANGES))(
  "completes %s after a power cut, on two machines, twice",
  async (_, [change, status]) => {
    for (const cutAtMs of [5, 25, 60, 150]) {
      const { cluster, a } = await three();
      cluster.start("d");
      change(a.log).catch(() => {});
      await cluster.clock.advance(cutAtMs);
      const [first, second] = [cluster.start("a"), cluster.start("b"), cluster.start("c"), cluster.start("d")];
      for (let round = 0; round < 2; round++)
        await cluster.settle(Promise.all([change(first.log), change(second.log)]));
      expect(await first.log.status()).toMatchObject({ ...status, isChanging: false });
      expect(await cluster.settle(lead(second).then(get))).toBe(1);
    }
  },
);

it("adds one of the processes that were started under the same new name, and ends the others", async () => {
  const { cluster, a, c } = await three();
  c.host.kill();
  const twins = ["d1", "d2", "d3"].map((name) => cluster.start(name, { member: "d" }));
  await cluster.settle(a.log.replace("c", { by: "d" }));
  expect(twins.flatMap(({ member }) => member.error?.reason ?? [])).toEqual(["diskLost", "diskLost"]);
});

it("adds a new member whose wrong list of founders was corrected", async () => {
  const { cluster, a } = await three();
  const { log } = cluster.start("d", { members: ["a", "b", "c", "d"] });
  expect(await cluster.settle(log.ended)).toMatchObject({ reason: "wrongMembers" });
  const d = cluster.start("d");
  await cluster.settle(Promise.all([d.log.ready(), a.log.add("d")]));
});

it("keeps the data when bootstrap is turned off on some members, and then on all at once", async () => {
  const { cluster, term } = await three();
  cluster.start("c", { bootstrap: false });
  await cluster.settle(put(term, 2));
  const [a] = [
    cluster.start("a", { bootstrap: false }),
    cluster.start("b", { bootstrap: false }),
    cluster.start("c", { bootstrap: false }),
  ];
  expect(await cluster.settle(lead(a).then(get))).toBe(2);
});

it("warns when a single member runs on two machines of one tree", async () => {
  const cluster = new Cluster();
  cluster.options = { member: "main", members: ["main"] };
  cluster.start("first");
  await cluster.clock.advance(1_000);
  expect(cluster.warnings).toEqual([]);
  cluster.start("second");
  await cluster.clock.advance(1_000);
  expect(cluster.warnings).toEqual(Array(2).fill(expect.stringContaining("main also runs with another folder")));
});
