/** Hosts that cannot use their storage, and hosts that share it without hearing each other, in virtual time. */
import { describe, expect, it } from "vitest";
import { actors, type ActorState } from "../../../src/actors.js";
import type { KindStore, ShardStore } from "../../../src/actors/state/state.js";
import { createNode, type Node } from "../../../src/index.js";
import { logbook } from "../../tree/node/kit.js";
import { Cluster, listKind, SHARDS } from "./kit.js";

type Fault = "readOnly" | "silent" | "timingOut";

const LEASE_MS = 3_000;

/** A cluster whose hosts each have a connection of their own to the state. */
class Stage extends Cluster {
  readonly faults = new Map<string, Fault>();
  readonly log = logbook();
  readonly #presence = new Map<string, number>();

  async join(name: string, { root = "", hasPresence = true } = {}): Promise<Node> {
    const { logger } = this.log;
    const node = this.world.process(name, (here) => createNode({ path: root || `shop.${name}`, ...here, logger }));
    await this.settle(node.until("SYNCHRONIZED"));
    const state = this.#connect(name, hasPresence);
    this.hosts.set(name, await this.settle(actors(node).host([listKind], { state, leaseMs: LEASE_MS })));
    return node;
  }

  async until(condition: () => boolean): Promise<void> {
    if (!(await this.world.until(condition, { withinMs: 120_000 }))) throw new Error("the condition never held");
  }

  /** Whether the condition holds throughout half a minute. */
  async stays(condition: () => boolean): Promise<boolean> {
    return !(await this.world.until(() => !condition(), { withinMs: 30_000 }));
  }

  /** The paths that have logged the event. */
  loggers(event: string): readonly unknown[] {
    return this.log.lines.filter((line) => line.event === event).map(({ path }) => path);
  }

  #connect(name: string, hasPresence: boolean): ActorState {
    const request = async <Result>(work: () => Promise<Result>): Promise<Result> => {
      while (this.faults.get(name) === "silent")
        await new Promise<void>((resolve) => this.world.clock.setTimeout(resolve, 500));
      if (this.faults.get(name) === "timingOut")
        await new Promise<void>((resolve) => this.world.clock.setTimeout(resolve, 2 * LEASE_MS - 10));
      if (this.faults.has(name)) throw new Error("the database is read-only");
      return await work();
    };
    const announce: KindStore["announce"] = (own, ttlMs) =>
      request(async () => {
        const nowMs = this.world.clock.now();
        const records = Array.from(this.#presence.set(own, nowMs + ttlMs), ([of, untilMs]) => ({ name: of, untilMs }));
        return records.filter((record) => record.name !== own && record.untilMs > nowMs);
      });
    const open = async (kind: string): Promise<KindStore> => {
      const store = await this.state.open(kind);
      const claim: KindStore["claim"] = async (shard, options): Promise<ShardStore> => {
        const claimed = await request(() => store.claim(shard, options));
        const release = claimed.release.bind(claimed);
        // A release that fails is given up. One that gets no answer keeps the shard closing.
        return Object.assign(claimed, { release: () => request(release).catch(release) });
      };
      return { ...store, isVolatile: false, claim, ...(hasPresence && { announce }) };
    };
    return { ...this.state, open };
  }
}

async function twoHosts(): Promise<readonly [Stage, Node, Node]> {
  const stage = new Stage();
  const nodes = [await stage.join("a"), await stage.join("b")] as const;
  await stage.until(() => stage.shares("a", "b").join() === "4,4");
  return [stage, ...nodes];
}

describe.each(["readOnly", "silent"] as const)("a storage that is %s", (fault) => {
  it("for one host moves its shards and its traffic to the other, until it works again", async () => {
    const [stage, a, b] = await twoHosts();
    stage.faults.set("b", fault);
    await stage.until(() => stage.shares("a")[0] === SHARDS && !b.health.ready);
    expect([a.health.ready, b.health.why]).toEqual([true, expect.stringContaining("cannot use the storage of list")]);
    stage.faults.clear();
    await stage.until(() => stage.shares("a", "b").join() === "4,4" && b.health.ready);
    expect([stage.loggers("actors.storageUnusable"), stage.loggers("actors.storageUsable")]).toEqual([
      ["shop.b"],
      ["shop.b"],
    ]);
  });

  it("for all hosts is reported, and leaves them ready", async () => {
    const [stage, a, b] = await twoHosts();
    stage.faults.set("a", fault).set("b", fault);
    expect(await stage.stays(() => a.health.ready && b.health.ready)).toBe(true);
    expect(stage.loggers("actors.storageUnusable").map(String).toSorted()).toEqual(["shop.a", "shop.b"]);
    stage.faults.clear();
    expect(await stage.stays(() => a.health.ready && b.health.ready)).toBe(true);
    expect(stage.shares("a", "b")).toEqual([4, 4]);
  });

  it("for a new host on a log gives its shards back, and the host tries again later", async () => {
    const stage = new Stage();
    await stage.join("a", { hasPresence: false });
    stage.faults.set("b", fault);
    const b = await stage.join("b", { hasPresence: false });
    await stage.until(() => !b.health.ready && stage.shares("a")[0] === SHARDS);
    expect(stage.loggers("actors.storageUnusable")).toEqual(["shop.b"]);
    stage.faults.clear();
    await stage.until(() => stage.shares("a", "b").join() === "4,4" && b.health.ready);
  });
});

it("the shards of a host whose storage falls silent move within three leases, although it cannot release them", async () => {
  const [stage] = await twoHosts();
  stage.faults.set("b", "silent");
  expect(await stage.world.until(() => stage.shares("a")[0] === SHARDS, { withinMs: 3 * LEASE_MS })).toBe(true);
  stage.faults.clear();
});

it("the shards move as soon if each write times out just before it would count as silent", async () => {
  const [stage] = await twoHosts();
  stage.faults.set("b", "timingOut");
  expect(await stage.world.until(() => stage.shares("a")[0] === SHARDS, { withinMs: 3 * LEASE_MS })).toBe(true);
  stage.faults.clear();
});

it("a host stands back for a newer one in another tree, and goes on when that one has ended", async () => {
  const stage = new Stage();
  const older = await stage.join("a");
  await stage.until(() => stage.shares("a")[0] === SHARDS);
  expect(await stage.stays(() => older.health.ready)).toBe(true);
  const newer = await stage.join("b", { root: "other" });
  await stage.until(() => !older.health.ready && stage.shares("a", "b").join() === `0,${SHARDS}`);
  expect(await stage.stays(() => newer.health.ready && stage.shares("a", "b").join() === `0,${SHARDS}`)).toBe(true);
  expect([stage.loggers("actors.hostConflict"), older.health.why]).toEqual([
    ["shop.a"],
    expect.stringContaining("other"),
  ]);
  await stage.settle(newer.stop());
  await stage.until(() => older.health.ready && stage.shares("a")[0] === SHARDS);
});

it("a newer host that is cut off from its tree, but not from the storage, is no conflict", async () => {
  const [stage, a] = await twoHosts();
  stage.world.host("b").disconnect();
  await stage.until(() => stage.shares("a")[0] === SHARDS);
  expect(await stage.stays(() => a.health.ready)).toBe(true);
  expect(stage.loggers("actors.hostConflict")).toEqual([]);
});
