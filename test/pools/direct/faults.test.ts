/** Direct routes while the root, a member, the caller or the network fails. */
import { describe, expect, it } from "vitest";
import { nodeOperations, pool } from "../../../src/index.js";
import { DirectStage, isDirect, tally } from "./kit.js";

const children = [pool("orders", { direct: true })];

describe("without the root", () => {
  it("calls go on and the gateway stays ready until its ticket expires", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a", "b"]);
    await stage.run(19_000);
    stage.processOf(stage.shop).stop();
    await stage.run(40_000);
    expect(tally(await stage.calls(gateway, 4))).toEqual({ a: 2, b: 2 });
    expect([gateway.connected, gateway.health.ready]).toEqual([false, true]);
    await stage.run(1_000);
    expect(gateway.health.ready).toBe(false);
    stage.processOf(stage.shop).continue();
    await stage.run(6_000);
    await stage.calls(gateway, 1);
    expect(tally(stage.routes)).toEqual({ direct: 5 });
  });

  it.each(["killed", "stopped"])("calls stay direct when the root is %s and another one starts", async (how) => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a", "b"]);
    const answers: Promise<string>[] = [];
    const load = (): void => {
      if (answers.push(stage.call(gateway, 30)) < 700) stage.clock.setTimeout(load, 100);
    };
    load();
    if (how === "stopped") await stage.settle(stage.shop.stop());
    await stage.replaceRoot({ children });
    await stage.join("c");
    await stage.run(70_000);
    expect(Object.keys(tally(await stage.all(...answers))).toSorted()).toEqual(["a", "b", "c"]);
    expect(tally(stage.routes)).toEqual({ direct: 700 });
  });

  it("a member that stalled rejects calls, and the others take them", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a", "b"]);
    stage.processOf(stage.shop).stop();
    stage.processOf(a).stop();
    await stage.run(4_000);
    stage.processOf(a).continue();
    expect(tally(await stage.calls(gateway, 6, { timeoutMs: 100 }))).toEqual({ b: 6 });
  });

  it("calls return to the tree if the new root's pool is not direct", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a"]);
    await stage.replaceRoot({ children: [pool("orders")] });
    await stage.run(25_000);
    expect([await stage.calls(gateway, 1), stage.routes]).toEqual([["a"], ["noTicket"]]);
  });
});

describe("a member that fails", () => {
  it("leaves a sent call unknown, and only an idempotent one is repeated", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a"]);
    const calls = [stage.call(gateway, 100), stage.call(gateway, 100, { idempotent: true })];
    await stage.run(10);
    stage.kill(a);
    await stage.join("b");
    expect(await stage.all(...calls)).toEqual(["unknown EXECUTOR_LOST", "b"]);
    expect(stage.runs).toEqual(["a", "a", "b"]);
  });

  it("answers a repeated idempotent call from memory when only its answer was lost", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a"]);
    stage.processOf(a).passes = (publication) => !isDirect(publication);
    expect(await stage.calls(gateway, 1, { idempotent: true })).toEqual(["a"]);
    expect(stage.runs).toEqual(["a"]);
  });

  it("gets nothing new after pauseMs of silence, and its calls survive a short stall", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a", "b"]);
    stage.processOf(a).stop();
    const early = [stage.call(gateway), stage.call(gateway)];
    await stage.run(1_300);
    const late = Array.from({ length: 6 }, () => stage.call(gateway, 10));
    expect(tally(await stage.all(...late))).toEqual({ b: 6 });
    stage.processOf(a).continue();
    expect((await stage.all(...early)).every((id) => id === "a" || id === "b")).toBe(true);
    expect(stage.runs).toHaveLength(8);
  });

  it("keeps its calls when only the pool has lost it", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a"]);
    const call = stage.call(gateway, 25_000);
    await stage.join("b");
    stage.processOf(a).passes = isDirect;
    expect([await stage.settle(call), stage.runs]).toEqual(["a", ["a"]]);
  });

  it("is used again after a partition has healed", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a"]);
    stage.processOf(a).passes = (publication) => !isDirect(publication);
    expect(await stage.calls(gateway, 1)).toEqual(["unknown EXECUTOR_LOST"]);
    await stage.run(2_000);
    expect(await stage.calls(gateway, 1, { timeoutMs: 50 })).toEqual(["a"]);
    stage.processOf(a).passes = () => true;
    await stage.run(2_000);
    await stage.calls(gateway, 1);
    expect(stage.routes).toEqual(["direct", "noSession", "direct"]);
  });

  it("gives its queued calls to others when it is held", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a"], { concurrency: 1 });
    const calls = [stage.call(gateway, 5_000), stage.call(gateway), stage.call(gateway)];
    await stage.join("b");
    await stage.run(300);
    await stage.settle(stage.shop.call("shop.orders.a", nodeOperations.hold, { by: "ada" }));
    expect(await stage.all(...calls)).toEqual(["a", "b", "b"]);
  });
});

describe("a member that stops", () => {
  it("loses no call in a rolling deploy, although a tenth of the direct frames is lost", async () => {
    const stage = new DirectStage();
    const { gateway, a, b } = await stage.open(["a", "b"]);
    for (const node of [gateway, a, b])
      stage.processOf(node).passes = (each) => !isDirect(each) || stage.random() > 0.1;
    const answers: Promise<string>[] = [];
    const load = (): void => {
      if (answers.push(stage.call(gateway, 40)) < 400) stage.clock.setTimeout(load, 10);
    };
    load();
    for (const [old, id] of [
      [a, "c"],
      [b, "d"],
    ] as const) {
      await stage.join(id);
      await stage.run(500);
      await stage.settle(old.stop());
    }
    await stage.run(4_000);
    expect(Object.keys(tally(await stage.all(...answers))).toSorted()).toEqual(["a", "b", "c", "d"]);
    expect(stage.runs).toHaveLength(400);
  });

  it("does not confirm a session again once it is stopping", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a"]);
    const b = await stage.join("b");
    await stage.run(300);
    stage.processOf(stage.shop).stop();
    stage.processOf(b).passes = ({ kinds }) => !kinds.includes("ready.session");
    const calls = [stage.call(gateway), stage.call(gateway)];
    await stage.run(10);
    stage.processOf(b).passes = ({ frame }) => frame?.session === "";
    void b.stop();
    expect(await stage.all(...calls)).toEqual(["a", "a"]);
  });

  it("waits only pauseMs for an idle caller that has died", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a"]);
    await stage.run(100);
    stage.kill(gateway);
    await expect(stage.settle(a.stop(), 1_200)).resolves.toBeUndefined();
  });

  it("waits longer for a caller that lacks an answer", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a"]);
    const call = stage.call(gateway, 50);
    await stage.run(10);
    stage.processOf(gateway).disconnect();
    const stopped = a.stop();
    await stage.run(4_000);
    stage.processOf(gateway).reconnect();
    expect(await stage.settle(call)).toBe("a");
    await stage.settle(stopped, 500);
  });
});

describe("a caller", () => {
  it.each([
    ["stop", "continue"],
    ["disconnect", "reconnect"],
  ] as const)("does not blame the member for its own %s", async (begin, end) => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a"]);
    const call = stage.call(gateway, 16_000);
    await stage.run(10);
    stage.processOf(gateway)[begin]();
    await stage.run(15_000);
    stage.processOf(gateway)[end]();
    expect(await stage.settle(call)).toBe("a");
  });

  it("uses the tree without delay while the direct subjects are blocked", async () => {
    const stage = new DirectStage();
    await stage.join("a");
    const gateway = stage.gateway();
    stage.processOf(gateway).passes = (publication) => !isDirect(publication);
    await stage.warmUp(gateway);
    for (let second = 0; second < 25; second++) {
      await stage.run(1_000);
      expect(await stage.calls(gateway, 1, { timeoutMs: 20 })).toEqual(["a"]);
    }
    expect(tally(stage.routes)).toEqual({ noSession: 25 });
  });

  it("sends nothing in an idle session, and gives up an unused route", async () => {
    const stage = new DirectStage();
    await stage.join("a");
    const gateway = stage.gateway();
    const { subscriptions } = stage.processOf(gateway);
    await stage.warmUp(gateway);
    await stage.run(100);
    const sinceMs = stage.nowMs;
    await stage.run(320_000);
    const sent = stage.wire.filter((each) => each.atMs > sinceMs && /\.(to|from)\./.test(each.subject));
    expect(sent.map(({ kinds }) => kinds)).toEqual([["shutdown.leaving"]]);
    expect(stage.processOf(gateway).subscriptions).toBe(subscriptions);
    expect(await stage.calls(gateway, 1)).toEqual(["a"]);
  });

  it("finishes its calls when it stops, and no timer or subscription is left", async () => {
    const stage = new DirectStage();
    const { gateway, a } = await stage.open(["a"]);
    const call = stage.call(gateway, 500);
    for (const node of [gateway, a, stage.shop]) {
      await stage.settle(node.stop());
      expect(stage.processOf(node).subscriptions).toBe(0);
    }
    expect(await call).toBe("a");
    await stage.run(5_000);
    expect(stage.clock.pending).toBe(0);
  });
});
