/** A question follows its asker's earlier events, and a reply its receiver's. A waiting question ends with its ask. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, spawnChild } from "xstate";
import { actors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import type { LiveKind } from "../../../src/app.js";
import { ask, reply, sendToNode } from "../../../src/index.js";
import { machineOf } from "../three-kinds.js";
import { askerOf, ASKERS, HOUR_MS, KINDS, pair, pairsOf, receiverOf, replyTo, Scene, sendTo } from "./kit.js";

const typesOf = (events: readonly AnyEventObject[]): string[] => events.map(({ type }) => type);
const JITTER = { network: { minDelayMs: 1, maxDelayMs: 20 } };

describe.each(pairsOf(KINDS))("$from asks $to", ({ from, to }) => {
  const note = sendTo(to, "host", { type: "note" });
  const input = { id: "host", event: { type: "double", n: 1 } };
  const invoke = { src: "question", input };

  it("after the events of its step, and gets the reply after the receiver's events", async () => {
    const hint = sendTo(from, "site", { type: "hint" });
    const on = { hinted: { actions: [hint, hint, reply(replyTo, "answer")] } };
    const { go, got, heard } = await pair({ from, to }, { ...JITTER, on, before: [note, note] });
    await go({ type: "double", n: 1 });
    expect(typesOf(heard)).toEqual(["note", "note", "double"]);
    for (let round = 0; round < 3; round++) await go({ type: "hinted" });
    expect(got).toEqual([2, ...[1, 2, 3].flatMap(() => ["hint", "hint", "answer"])]);
  });

  it.each([
    ["its first step", () => ({ entry: note, invoke })],
    ["a nested state of its first step", () => ({ entry: note, initial: "a", states: { a: { invoke } } })],
    ["a spawn in its first step", () => ({ entry: [note, spawnChild("question", { id: "q", input })] })],
    ["a child machine of its first step", () => ({ entry: note, invoke: { src: "child" } })],
    ["a later spawn", () => ({ on: { go: { actions: [note, spawnChild("question", { id: "q", input })] } } })],
    [
      "a later child machine",
      () => ({ initial: "a", states: { a: { on: { go: "b" } }, b: { entry: note, invoke: { src: "child" } } } }),
    ],
  ])("after earlier events, from %s", async (_, configOf) => {
    const scene = new Scene(JITTER);
    const heard: AnyEventObject[] = [];
    const { logic: question } = await scene.place(to, "host", receiverOf(heard));
    const child = machineOf({ invoke }, { question });
    await scene.tell(await scene.place(from, "site", machineOf(configOf(), { question, child })), { type: "go" });
    expect(typesOf(heard)).toEqual(["note", "double"]);
  });
});

describe.each(ASKERS)("a question of %s that waits", (from) => {
  it.each(["times out", "is left"])("for a durable kind's host is withdrawn if its ask %s", async (end) => {
    const { scene, world, receiver, go, leave, heard } = await pair({ from, to: "durable" });
    await scene.settle(Promise.resolve(scene.hosts.get("host")?.stop()));
    await go({ type: "double", n: 1 }, end === "is left" ? HOUR_MS : 1_000);
    await (end === "is left" ? leave() : world.run(1_000));
    await scene.settle(actors(receiver.node).host([receiver.kind as never], { state: scene.state }));
    await world.run(30_000);
    // That of a durable asker is stored with its step.
    expect(typesOf(heard)).toEqual(from === "durable" ? ["double"] : []);
  });
});

describe.each(KINDS)("a question of %s that waits", (from) => {
  it.each(["times out", "is left"])("for a live actor's start is withdrawn if its ask %s", async (end) => {
    const { scene, world, receiver, go, leave, heard } = await pair({ from, to: "live" });
    await go({ type: "double", n: 1 }, end === "is left" ? HOUR_MS : 100, { id: "later" });
    if (end === "is left") await leave();
    await scene.settle(
      liveActors(receiver.node)
        .of(receiver.kind as LiveKind)
        .start("later"),
    );
    await world.run(30_000);
    expect(heard).toEqual([]);
  });

  it("for a live actor's start is answered if its ask is still open", async () => {
    const { scene, world, receiver, go, got } = await pair({ from, to: "live" });
    await go({ type: "double", n: 1 }, HOUR_MS, { id: "later" });
    await world.run(500);
    await scene.settle(
      liveActors(receiver.node)
        .of(receiver.kind as LiveKind)
        .start("later"),
    );
    await world.run(30_000);
    expect(got).toEqual([2]);
  });

  async function withAbsentChild(parent: "site" | "region") {
    const scene = new Scene();
    const [heard, got]: [AnyEventObject[], unknown[]] = [[], []];
    const path = `shop.${parent}.late`;
    const before = [sendToNode(path, { type: "note" })];
    const asker = await scene.place(from, "site", askerOf(ask(path), got, [], before));
    const owner = parent === "site" ? asker.node : await scene.add("region");
    await scene.settle(owner.startChild({ id: "late" }));
    const go = (timeoutMs: number) =>
      scene.tell(asker, { type: "go", input: { event: { type: "double", n: 1 }, timeoutMs } });
    const arrive = async (): Promise<string[]> => {
      await scene.add(`${parent}.late`, { machine: receiverOf(heard) });
      await scene.world.run(5_000);
      return typesOf(heard);
    };
    return { scene, asker, got, go, arrive };
  }

  it("in its own process is withdrawn if its ask is left, and earlier events stay", async () => {
    const { scene, asker, got, go, arrive } = await withAbsentChild("site");
    await go(HOUR_MS);
    await scene.tell(asker, { type: "leave" });
    await go(HOUR_MS);
    expect([await arrive(), got]).toEqual([["note", "note", "double"], [2]]);
  });

  it.each(["site", "region"] as const)("at %s expires with its ask, and earlier events stay", async (parent) => {
    const { got, go, arrive } = await withAbsentChild(parent);
    await go(200);
    expect([await arrive(), got]).toEqual([["note"], ["ASK_TIMED_OUT"]]);
  });
});
