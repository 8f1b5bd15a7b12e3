/** Members come and go while a holder works, in virtual time. */
import { resolve } from "node:path";
import { describe, expect, it } from "vitest";
import { get, lead, put, three } from "./kit.js";
import { Cluster } from "./simulation/cluster.js";

describe("changes", () => {
  it("replace all founders one by one; the new ones have all logs, by snapshots, and make more", async () => {
    const { cluster, a, b, c, term } = await three({ snapshotEvery: 4, pendingMax: 2, entriesMax: 6, batchBytes: 200 });
    for (let value = 2; value <= 70; value++) await cluster.settle(put(term, value));
    c.host.kill();
    const [d, , f] = [cluster.start("d"), cluster.start("e"), cluster.start("f")];
    await cluster.settle(b.log.replace("c", { by: "d" }));
    await cluster.settle(d.log.replace("b", { by: "e" }));
    expect(term.signal.aborted).toBe(false);
    await cluster.settle(a.log.replace("a", { by: "f" }));
    const ends = await cluster.settle(Promise.all([a.log.ended, b.log.ended]));
    expect(ends.map(({ reason }) => reason)).toEqual(["removed", "removed"]);
    expect(await cluster.settle(lead(f).then(get))).toBe(70);
    await cluster.settle(lead(cluster.start("d"), "y"));
    const now = { voters: ["d", "e", "f"], learners: [] };
    expect(await f.log.status()).toMatchObject({ ...now, isChanging: false, logs: { x: now, y: now } });
  });

  it("take one member to three, both at the same time, and back to one", async () => {
    const cluster = new Cluster();
    cluster.options = { members: ["a"] };
    const [a, b, c] = [cluster.start("a"), cluster.start("b"), cluster.start("c")];
    await cluster.settle(lead(a).then((term) => put(term, 1)));
    await expect(cluster.settle(b.log.ready({ timeoutMs: 500 }))).rejects.toThrow('run "fractal-tree raft add b"');
    await cluster.settle(Promise.all([a.log.add("b"), a.log.add("c")]));
    expect((await a.log.status()).voters).toEqual(["a", "b", "c"]);
    await cluster.settle(Promise.all([c.log.remove("a"), c.log.remove("b")]));
    expect(await cluster.settle(lead(c).then(get))).toBe(1);
    await expect(cluster.settle(c.log.remove("c"))).rejects.toMatchObject({ reason: "LAST_VOTER" });
  });

  it("add a learner, which may hold a log and read it, but is no part of a majority", async () => {
    const { cluster, a, b, c, term } = await three();
    const d = cluster.start("d");
    await cluster.settle(a.log.add("d", { learner: true }));
    term.resign();
    const next = await cluster.settle(lead(d));
    expect(await cluster.settle(get(next))).toBe(1);
    for (const { host } of [b, c]) host.kill();
    await expect(cluster.settle(put(next, 2), 2_000)).rejects.toThrow("nothing came of it");
  });

  it("that make no sense are refused, and change nothing", async () => {
    const { cluster, a, c } = await three({ membersMax: 3 });
    const reasonOf = (call: Promise<void>) => cluster.settle(call).catch(({ reason }: { reason: string }) => reason);
    c.host.kill();
    expect(await reasonOf(a.log.replace("c", { by: "typo" }))).toBe("NOT_RUNNING");
    expect(await reasonOf(a.log.add("d"))).toBe("TOO_MANY_MEMBERS");
    expect(await reasonOf(a.log.remove("z"))).toBe("UNKNOWN_MEMBER");
    expect(await reasonOf(a.log.remove("b"))).toBe("NO_MAJORITY");
    expect(await reasonOf(a.log.transfer("c"))).toBe("NOT_RUNNING");
    expect(await reasonOf(a.log.transfer("b", { log: "y" }))).toBe("UNKNOWN_LOG");
    await expect(a.log.remove("c", { signal: AbortSignal.abort("no") })).rejects.toBe("no");
    await expect(a.log.add("a.b")).rejects.toMatchObject({ code: "INVALID_PATH" });
    await expect(a.log.replace("c", { by: "c" })).rejects.toMatchObject({ code: "INVALID_OPTION" });
    expect(await a.log.status()).toMatchObject({ voters: ["a", "b", "c"], learners: [], present: ["a", "b"] });
    await cluster.settle(a.log.remove("c").then(() => a.log.remove("c")));
    expect(await reasonOf(a.log.add("c"))).toBe("NAME_USED");
    expect(await cluster.settle(cluster.start("c").log.ended)).toMatchObject({ reason: "removed" });
  });

  it("do not remove a healthy member in the moment after another one has died", async () => {
    const { cluster, a, c, term } = await three();
    c.host.kill();
    await expect(cluster.settle(a.log.remove("b"))).rejects.toMatchObject({ reason: "NO_MAJORITY" });
    expect(await cluster.settle(get(term))).toBe(1);
  });
});

describe("a member is refused, and the others go on,", () => {
  it("that has lost its disk, also by one that has restarted since", async () => {
    const { cluster, a, c } = await three();
    for (const { host } of [a, c]) host.kill();
    c.disk.parts = null;
    const [b, { log }] = [cluster.start("b"), cluster.start("c")];
    const message = expect.stringContaining('"fractal-tree raft replace c NEW"') as unknown;
    expect(await cluster.settle(log.ended)).toMatchObject({ reason: "diskLost", message });
    cluster.start("a");
    expect(await cluster.settle(lead(b).then(get))).toBe(1);
  });

  it("whose disk was restored from a backup", async () => {
    const { cluster, c, term } = await three();
    const backup = c.disk.parts?.slice() ?? null;
    await cluster.settle(put(term, 2));
    await cluster.clock.advance(1_000);
    c.disk.parts = backup;
    expect(await cluster.settle(cluster.start("c").log.ended)).toMatchObject({ reason: "diskLost" });
    expect(await cluster.settle(get(term))).toBe(2);
  });

  it("whose disk is full, until there is room", async () => {
    const { cluster, c, term } = await three();
    c.disk.isFull = true;
    await cluster.settle(put(term, 2));
    expect((await cluster.settle(c.log.ended)).message).toContain(
      `the disk of ${resolve("/c")} is full; free some space`,
    );
    c.disk.isFull = false;
    term.resign();
    expect(await cluster.settle(lead(cluster.start("c")).then(get))).toBe(2);
  });

  it("that names other founders", async () => {
    const { cluster, term } = await three();
    const { log } = cluster.start("d", { members: ["a", "b", "c", "d"] });
    await expect(cluster.settle(log.ready())).rejects.toThrow('began with members ["a","b","c"]');
    expect(await cluster.settle(get(term))).toBe(1);
  });
});
