/** An invocation that kills its process. Each claim of the rig stands for a process, and an abort for its death. */
import { describe, expect, it } from "vitest";
import { createMachine, fromCallback, fromPromise, sendTo } from "xstate";
import { type ActorKind, actorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import { attemptOf } from "../../../src/actors/kind/attempt.js";
import type { Shard } from "../../../src/actors/shard/shard.js";
import { Rig } from "./rig.js";

class Uploads {
  readonly rig = new Rig();
  readonly kind: ActorKind;
  readonly running = new Set<string>();
  readonly attempts = new Set<number>();
  readonly received: string[] = [];
  /** What ran at each crash. */
  readonly crashes: string[][] = [];
  shard!: Shard;
  isFixed = false;

  /** The actor `poison` kills its host after `killMs`. The callbacks of all others run for ever. */
  constructor(killMs: number, options: ActorKindOptions = {}) {
    const { clock } = this.rig;
    const work = fromCallback(({ self, receive }) => {
      const { id, attempt } = attemptOf(self);
      const timer = id === "poison" && !this.isFixed ? clock.setTimeout(() => void this.crash(), killMs) : null;
      this.running.add(id);
      this.attempts.add(attempt);
      receive(() => this.received.push(id));
      return () => {
        this.running.delete(id);
        if (timer !== null) clock.clearTimeout(timer);
      };
    });
    const on = { ping: { actions: sendTo("work", { type: "ping" }) } };
    this.kind = actorKind("upload", createMachine({ invoke: { id: "work", src: work }, on }), options);
  }

  async start(...ids: readonly string[]): Promise<void> {
    this.shard = await this.rig.host(this.kind);
    await this.rig.run(Promise.all(ids.map((id) => this.shard.create(id, undefined))));
  }

  async crash(): Promise<void> {
    this.crashes.push([...this.running]);
    this.shard.abort("its process has died");
    this.shard = await this.rig.host(this.kind);
  }

  async deploy(): Promise<void> {
    await this.rig.run(this.shard.close());
    this.shard = await this.rig.host(this.kind);
  }

  async paused(): Promise<readonly string[]> {
    const store = await this.rig.store(this.kind);
    return (await store.list({ status: "paused", limit: 100 })).map(({ id }) => id);
  }
}

describe("an invocation that kills its process", () => {
  it("runs alone after three crashes, and only its actor is paused, at the sixth", async () => {
    const uploads = new Uploads(500);
    await uploads.start("a", "b", "poison", "z");
    await uploads.rig.clock.advance(120_000);
    expect(uploads.crashes.map((ids) => ids.includes("z"))).toEqual([true, true, true, false, false, false]);
    expect(uploads.crashes.slice(4)).toEqual([["poison"], ["poison"]]);
    expect(await uploads.paused()).toEqual(["poison"]);
    expect([...uploads.running].toSorted()).toEqual(["a", "b", "z"]);
    expect(uploads.rig.incidents).toEqual([expect.stringContaining("the invocation work seems to kill its process")]);
    expect(uploads.attempts).toEqual(new Set([1]));

    uploads.isFixed = true;
    await uploads.rig.run(uploads.shard.resume("poison"));
    expect(uploads.running).toContain("poison");
  });

  it("is found among many callbacks that never end, in a few turns", async () => {
    const uploads = new Uploads(500);
    const others = Array.from({ length: 30 }, (_, place) => `${place % 2 === 0 ? "a" : "z"}${place}`);
    await uploads.start("poison", ...others);
    await uploads.rig.clock.advance(15 * 60_000);
    expect(await uploads.paused()).toEqual(["poison"]);
    expect(uploads.crashes.length).toBeLessThan(9);
    expect(uploads.running.size).toBe(30);
  });

  it("is found if it takes longer than its first turn to kill", async () => {
    const uploads = new Uploads(30_000);
    await uploads.start("a", "poison", "z");
    await uploads.rig.clock.advance(20 * 60_000);
    expect(await uploads.paused()).toEqual(["poison"]);
  });

  it("is not counted with interruptionsMax: Infinity", async () => {
    const uploads = new Uploads(500, { interruptionsMax: Infinity });
    await uploads.start("poison");
    await uploads.rig.clock.advance(5_200);
    expect(uploads.crashes).toHaveLength(10);
  });
});

describe("a healthy invocation", () => {
  it.each([
    ["deploys", "deploy", 10],
    ["crashes with a healthy minute between them", "crash", 61_000],
  ] as const)("starts at once after any number of %s", async (_, fault, afterMs) => {
    const uploads = new Uploads(0);
    await uploads.start("a", "b");
    for (let round = 0; round < 10; round++) {
      await uploads[fault]();
      await uploads.rig.clock.advance(10);
      expect(uploads.running.size).toBe(2);
      expect((await uploads.rig.run(uploads.shard.explain("a"))).invocations).toMatchObject([{ retry: null }]);
      await uploads.rig.clock.advance(afterMs);
    }
  });

  it("gets the events that were sent while it waited for its turn", async () => {
    const uploads = new Uploads(0);
    await uploads.start("a", "b");
    for (let round = 0; round < 3; round++) {
      await uploads.crash();
      await uploads.rig.clock.advance(1_000);
    }
    await uploads.rig.run(uploads.shard.send("b", { type: "ping" }));
    expect([...uploads.running]).toEqual(["a"]);
    await uploads.rig.clock.advance(5_000);
    expect(uploads.received).toEqual(["b"]);
  });

  it("costs one commit for its start and one for its result", async () => {
    const rig = new Rig();
    const states = { working: { invoke: { src: fromPromise(async () => {}), onDone: "idle" } }, idle: {} };
    const shard = await rig.host(actorKind("job", createMachine({ initial: "working", states })));
    await rig.run(shard.create("a", undefined));
    await rig.clock.advance(1_000);
    await rig.run(shard.close());
    expect(rig.commits.map(({ actors }) => actors?.[0]?.states)).toEqual([["working"], ["idle"]]);
  });
});
