/** Members whose folders come from different restores or recoveries, in virtual time. */
import { resolve } from "node:path";
import { describe, expect, it } from "vitest";
import type { History } from "../../../machines/raft/history.js";
import { raftSubject } from "../../../src/tree/protocol/subjects.js";
import { get, lead, put } from "./kit.js";
import { Cluster, type Started } from "./simulation/cluster.js";
import { restoredDisk } from "./simulation/restored-disk.js";
import { SimulatedDisk } from "./simulation/simulated-disk.js";

const members = ["a", "b", "c"];
const SUPERSEDED = {
  reason: "wrongFolder",
  message: expect.stringMatching(/was superseded.*new, empty folder/) as unknown,
};

/** A process is named after its member, with a digit if there are several. The value that it restores is its name. */
function setUp() {
  const world = new Cluster();
  const start = (name: string, cluster = "one", disk?: SimulatedDisk): Started =>
    world.start(name, { member: name.charAt(0), cluster }, disk);
  return {
    world,
    start,
    empty: (name: string, cluster = "one") => start(name, cluster, new SimulatedDisk(world.random)),
    restore: (name: string, history: Partial<History> = {}, cluster = "one") =>
      start(
        name,
        cluster,
        restoredDisk(world.random, { member: name.charAt(0), members, cluster, history, value: name }),
      ),
    /** Returns the names of the confirmed processes, after everything has settled. */
    confirmed: async (): Promise<readonly string[]> => {
      await world.clock.advance(2_000);
      const all = [...world.started.values()];
      return all
        .filter(({ host, member }) => host.isAlive && member.isRunning && member.isConfirmed)
        .map(({ name }) => name);
    },
    /** Records the frames to a member from now on. Returns a function that sends them again. */
    record: (to: string): (() => number) => {
      const { transport } = world.host("recorder");
      const frames: [string, Uint8Array][] = [];
      const subscription = transport.subscribe(
        raftSubject(transport, { to, from: "*" }),
        (bytes, subject) => void frames.push([subject, bytes]),
      );
      return () => {
        subscription.unsubscribe();
        for (const [subject, bytes] of frames) transport.publish(subject, bytes);
        return frames.length;
      };
    },
  };
}

describe("of several restores", () => {
  it("the first continues, and the others never lead, say what to do, and join with new folders", async () => {
    const { world, restore, empty, confirmed } = setUp();
    const [a, b, c] = [restore("a", { createdMs: 2 }), restore("b", { createdMs: 1 }), restore("c", { createdMs: 3 })];
    for (const outcome of await world.settle(Promise.allSettled([lead(a), lead(c), a.log.ready()])))
      expect(outcome).toMatchObject({ reason: SUPERSEDED });
    await expect(c.log.status()).rejects.toMatchObject(SUPERSEDED);
    expect(world.warnings.join()).toContain(`member a has ended: ${resolve("/a")} was superseded`);
    expect(await confirmed()).toEqual(["b"]);
    expect(await b.log.status()).toMatchObject({ rivals: ["a", "c"] });
    const [joined] = [empty("a"), empty("c")];
    expect(await confirmed()).toEqual(members);
    expect(await b.log.status()).toMatchObject({ voters: members, isChanging: false });
    expect(await b.log.status()).not.toHaveProperty("rivals");
    expect(await world.settle(lead(joined).then(get))).toBe("b");
  });

  it("the one with the newest data continues", async () => {
    const { restore, confirmed } = setUp();
    for (const [createdMs, name] of members.entries()) restore(name, { createdMs, lastWriteMs: name === "c" ? 2 : 1 });
    expect(await confirmed()).toEqual(["c"]);
  });

  it("the last continues if their cluster ids differ", async () => {
    const { restore, confirmed } = setUp();
    for (const [term, name] of members.entries()) restore(name, { term }, `cluster-${name}`);
    expect(await confirmed()).toEqual(["c"]);
  });

  it("one continues if all have the same member name", async () => {
    const { restore, confirmed } = setUp();
    for (const createdMs of [3, 1, 2]) restore(`a${createdMs}`, { createdMs });
    expect(await confirmed()).toEqual(["a1"]);
  });

  it("one that members have joined continues, also against newer data", async () => {
    const { world, restore, empty, confirmed } = setUp();
    const [a] = [restore("a"), empty("b"), empty("c")];
    const term = await world.settle(lead(a));
    expect(await confirmed()).toEqual(members);
    await expect(world.settle(lead(restore("c", { lastWriteMs: 9 })))).rejects.toMatchObject(SUPERSEDED);
    expect([await confirmed(), term.isSure]).toEqual([["a", "b"], true]);
  });

  it("one continues after a partition, without the other's writes, and the other stays stopped", async () => {
    const { world, restore, start, confirmed } = setUp();
    world.network.partition(["a"], ["b"]);
    const [a, b] = [restore("a", { createdMs: 1 }), restore("b", { createdMs: 2 })];
    const [kept, lost] = await world.settle(Promise.all([lead(a), lead(b)]));
    await world.settle(put(lost, "written at b"));
    world.network.heal();
    expect([await confirmed(), lost.isSure, await world.settle(get(kept))]).toEqual([["a"], false, "a"]);
    a.host.kill();
    await expect(world.settle(start("b").log.ready())).rejects.toMatchObject(SUPERSEDED);
  });
});

describe("nothing changes through", () => {
  it("the repeated frames of a leader that is gone", async () => {
    const { world, restore, empty, record, confirmed } = setUp();
    const replays = [record("b"), record("c")];
    const gone = [restore("a", { createdMs: 1 }), restore("b", { createdMs: 2 }), empty("c")];
    expect(await confirmed()).toEqual(["a", "c"]);
    for (const { host } of gone) host.kill();
    const c = empty("c");
    await world.clock.advance(10);
    expect(replays[1]?.()).toBeGreaterThan(0);
    await world.clock.advance(100);
    restore("b", { createdMs: 2 });
    await world.clock.advance(10);
    for (const replay of replays) expect(replay()).toBeGreaterThan(0);
    expect(await confirmed()).toEqual(["b", "c"]);
    expect(await world.settle(lead(c).then(get))).toBe("b");
  });

  it.each(["one", "two"])("the deposed leader of the replaced cluster, if the new id is %s", async (id) => {
    const { world, restore, empty, confirmed } = setUp();
    const [old, ...lost] = [restore("a0"), empty("b"), empty("c")];
    await confirmed();
    for (const { host } of lost) host.kill();
    expect(await confirmed()).toEqual([]);
    const c = empty("c", id);
    await confirmed();
    restore("b", { term: 2 }, id);
    empty("a", id);
    expect(await confirmed()).toEqual(["b", "c", "a"]);
    expect(await world.settle(lead(c).then(get))).toBe("b");
    await expect(world.settle(old.log.ready({ timeoutMs: 10 }))).rejects.toThrow("new, empty folder");
  });

  it("a running majority of the replaced cluster, which stops", async () => {
    const { restore, empty, confirmed } = setUp();
    const old = [restore("a0"), empty("b0"), empty("c0")];
    await confirmed();
    restore("a", { term: 2 }, "two");
    expect(await confirmed()).toEqual(["a"]);
    for (const { log } of old) await expect(log.status()).rejects.toMatchObject(SUPERSEDED);
  });
});

it("a member of a restored cluster that has lost its disk is still rejected", async () => {
  const { world, restore, empty, confirmed } = setUp();
  restore("a");
  for (const name of ["b", "c"]) empty(name);
  await confirmed();
  expect(await world.settle(empty("c").log.ended)).toMatchObject({ reason: "diskLost" });
});
