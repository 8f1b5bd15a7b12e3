/** Holders, reads and many groups on three members, in virtual time. */
import { expect, it } from "vitest";
import type { Author } from "../../../src/index.js";
import { get, lead, put, three } from "./kit.js";
import { Cluster } from "./simulation/cluster.js";

it("replaces a killed holder after its silence, by one whose member then leads the group", async () => {
  const { cluster, a, c } = await three();
  const [next, killedMs] = [lead(c), cluster.clock.now()];
  a.host.kill();
  expect(await cluster.settle(next.then(get))).toBe(1);
  expect(cluster.clock.now() - killedMs).toSatisfy((ms: number) => ms > 430 && ms < 600);
  await cluster.clock.advance(100);
  expect((await c.log.status()).logs["x"]?.role).toBe("leader");
});

it("replaces the holder of a member that is closed without waiting for anything", async () => {
  const { cluster, a, b, term } = await three();
  const [value] = await cluster.settle(Promise.all([lead(b).then(get), a.log.close()]), 140);
  expect([value, term.signal.aborted]).toEqual([1, true]);
  await expect(cluster.settle(lead(a))).rejects.toMatchObject({ code: "RAFT_MEMBER_ENDED", reason: "closed" });
});

it("leaves a holder sure when the leader of all groups dies elsewhere", async () => {
  const { cluster, b, c, term } = await three();
  void lead(c);
  await cluster.settle(c.log.transfer("b"));
  await cluster.settle(put(term, 2));
  expect((await c.log.status()).logs["x"]?.leader).toBe("b");
  b.host.kill();
  await cluster.clock.advance(2_000);
  expect([await cluster.settle(get(term)), term.signal.aborted]).toEqual([2, false]);
});

it("lets a term go on after an outage of all, although its holder connects last", async () => {
  const { cluster, a, b, c, term } = await three();
  void lead(b);
  for (const { host } of [a, b, c]) host.disconnect();
  const written = put(term, 2);
  await cluster.clock.advance(6_000);
  expect(term.isSure).toBe(false);
  expect(cluster.warnings).toContain("Raft member a waits: its transport is not connected");
  for (const { host } of [c, b, a]) await cluster.clock.advance(500).then(() => host.reconnect());
  await cluster.settle(written);
  await cluster.clock.advance(2_000);
  expect(term.isSure).toBe(true);
});

it("lets a term go on after a stall that nobody else used", async () => {
  const { cluster, a, term } = await three();
  a.host.pause(2_000);
  await cluster.clock.advance(2_500);
  expect([term.signal.aborted, term.isSure]).toEqual([true, true]);
});

it("answers nothing at a holder that is cut off, and says that it did not count", async () => {
  const { cluster, b, term } = await three();
  cluster.network.partition(["a"], ["b", "c"]);
  const read = Promise.allSettled([get(term)]);
  const next = await cluster.settle(lead(b));
  const written = Promise.allSettled([put(term, 2)]);
  cluster.network.heal();
  const over = [{ reason: { code: "TERM_OVER", status: "notStarted" } }];
  expect(await cluster.settle(Promise.all([read, written]))).toMatchObject([over, over]);
  expect(await cluster.settle(get(next))).toBe(1);
});

it("writes nothing for reads, unless they draw a token", async () => {
  const { cluster, a, term } = await three();
  await cluster.clock.advance(100);
  const { syncs } = a.disk;
  for (let count = 0; count < 10; count++) await cluster.settle(get(term));
  expect(a.disk.syncs).toBe(syncs);
  await cluster.settle(term.decide((_, facts) => ({ result: facts.token() })));
  expect(a.disk.syncs).toBe(syncs + 1);
});

it("has many groups share syncs and frames, and cost nothing while they rest", async () => {
  const { cluster, a } = await three();
  const costOf = async (act: () => Promise<unknown>) => {
    await cluster.clock.advance(500);
    const [sent, syncs] = [cluster.network.stats.sent, a.disk.syncs];
    await act();
    return { frames: cluster.network.stats.sent - sent, syncs: a.disk.syncs - syncs };
  };
  const ofOne = await costOf(() => cluster.clock.advance(1_000));
  const terms = await cluster.settle(Promise.all(Array.from({ length: 200 }, (_, place) => lead(a, `log${place}`))));
  const busy = await costOf(() => cluster.settle(Promise.all(terms.map((term) => put(term, 1)))));
  const idle = await costOf(() => cluster.clock.advance(1_000));
  expect([busy.syncs, idle.syncs]).toEqual([1, 0]);
  expect(Math.max(busy.frames, idle.frames - ofOne.frames)).toBeLessThan(20);
  expect(Object.values((await a.log.status()).logs).every(({ isResting }) => isResting)).toBe(true);
  expect(terms.every(({ isSure }) => isSure)).toBe(true);
});

it("brings all records of a follower back in order although messages get lost; its author is gone when it closes", async () => {
  const { cluster, b, c } = await three();
  const deaf = { record: () => {}, caughtUp: () => {}, reset: () => {}, failed: () => {} };
  const seen: (Author | undefined)[] = [];
  c.log.open("x", {
    ...deaf,
    record: (bytes, _, author) => void (Buffer.from(bytes).toString() === `#${seen.length}` && seen.push(author)),
  });
  const open = b.log.open("x", deaf);
  cluster.network.setFaults({ drop: 0.1, reorder: true });
  for (let count = 0; count < 300; count++) open.append(Buffer.from(`#${count}`));
  expect(await cluster.clock.runUntil(() => seen.length === 300, { withinMs: 20_000 })).toBe(true);
  expect(seen.at(-1)?.isGone).toBe(false);
  await open.close();
  expect(await cluster.clock.runUntil(() => seen.at(-1)?.isGone === true, { withinMs: 2_000 })).toBe(true);
});

it("elects a leader on disks that are slower than the election timeout", async () => {
  const cluster = new Cluster();
  const all = ["a", "b", "c"].map((name) => cluster.start(name));
  for (const { disk } of all) disk.syncMs = 3_000;
  await expect(cluster.settle(Promise.all(all.map(({ log }) => log.ready())))).resolves.toHaveLength(3);
});

it("says who is missing, and begins with a majority", async () => {
  const cluster = new Cluster();
  const { log } = cluster.start("a");
  await expect(cluster.settle(log.ready({ timeoutMs: 6_000 }))).rejects.toThrow("nothing comes from b, c; start them");
  expect(cluster.warnings).toHaveLength(1);
  cluster.start("b");
  await cluster.settle(log.ready());
});

it("goes on when it is sent what is no frame", async () => {
  const { cluster, term } = await three();
  const { transport } = cluster.host("stranger");
  for (let length = 0; length < 300; length++) {
    const noise = Array.from({ length }, () => cluster.random() * 256);
    const bytes = Uint8Array.from([2, 0, 0xc3, 0xc4, length].slice(0, length % 6).concat(noise));
    for (const subject of ["ft.sim.raft.a.b", "ft.sim.raft-order.1"]) transport.publish(subject, bytes);
  }
  await cluster.clock.advance(100);
  expect(await cluster.settle(get(term))).toBe(1);
  expect(cluster.warnings).toEqual([expect.stringContaining("cannot read what b sends")]);
});

// A thousand of them were kept, which took the file beyond what can be read at a start.
it("takes a snapshot of few entries if they are large", async () => {
  const cluster = new Cluster();
  const a = cluster.start("a", { members: ["a"] });
  const term = await cluster.settle(lead(a));
  for (let count = 0; count < 18; count++) await cluster.settle(put(term, new Uint8Array(1_000_000)));
  expect((await a.log.status()).logs["x"]?.snapshotIndex).toBeGreaterThan(0);
});
