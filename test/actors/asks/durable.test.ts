/** What only a durable asker or receiver does: it stores its ask, pauses, migrates and keeps a history. */
import { describe, expect, it } from "vitest";
import { type AnyActorLogic, assign, fromPromise } from "xstate";
import { type ActorKind, actorKind, actors } from "../../../src/actors.js";
import { ask, reply } from "../../../src/index.js";
import { machineOf } from "../three-kinds.js";
import { askerOf, fail, HOUR_MS, KINDS, pair, receiverOf, replyTo, Scene } from "./kit.js";

const askersIn = (scene: Scene) => actors(scene.root).of("durable-site");

/** Replaces the host of the durable asker by a new one. */
async function deploy(scene: Scene, kind: ActorKind): Promise<void> {
  await scene.settle(scene.world.node("site").stop());
  scene.hosts.set("site", await scene.settle(actors(await scene.add("next")).host([kind], { state: scene.state })));
}

describe.each(KINDS)("a durable actor that asks a %s", (to) => {
  const kinds = { from: "durable", to } as const;

  it("waits on after its process was killed, and does not ask again", async () => {
    const { scene, world, asker, go, tell, got, heard } = await pair(kinds);
    await go({ type: "keep" });
    world.kill("site");
    await scene.host("next", [asker.kind as ActorKind]);
    await scene.settle(askersIn(scene).get("site"));
    await tell({ type: "release", answer: 1 });
    await world.until(() => got.length > 0, { withinMs: 60_000 });
    expect([got, heard.length]).toEqual([[1], 1]);
  });

  it("times out on its next host, at the time that it has stored", async () => {
    const { scene, world, asker, go, got } = await pair(kinds);
    await go({ type: "keep" }, 60_000);
    await world.run(30_000);
    await deploy(scene, asker.kind as ActorKind);
    expect(got).toEqual([]);
    await world.run(30_000);
    expect(got).toEqual(["ASK_TIMED_OUT"]);
  });

  it("gets its reply as a new version of its machine", async () => {
    const { scene, world, receiver, go, tell, got, heard } = await pair(kinds);
    await go({ type: "keep" });
    const migrated: string[] = [];
    const migrate = <Stored>(snapshot: Stored, from: string): Stored => (migrated.push(from), snapshot);
    const next = machineOf({ ...askerOf(receiver.logic, got).config, version: "2" }, { question: receiver.logic });
    await deploy(scene, actorKind("durable-site", next, { migrate }));
    await tell({ type: "release", answer: 1 });
    await world.run(5_000);
    expect([got, heard.length, migrated.length]).toEqual([[1], 1, 1]);
  });

  it("shows the end of each ask in its history and recent steps, and no reply", async () => {
    const { scene, world, go } = await pair(kinds, { site: { options: { history: {} } } });
    for (const type of ["double", "never", "keep"]) await go({ type, n: 1 }, 1_000);
    await world.run(5_000);
    const history = await scene.settle(askersIn(scene).history("site"));
    const explanation = await scene.settle(askersIn(scene).explain("site"));
    const ends = ["done", "error", "error"].flatMap((end) => ["go", `xstate.${end}.actor.question`]);
    expect(history.map(({ event }) => event.type)).toEqual(["xstate.init", ...ends]);
    expect(explanation.recentEvents.map(({ type }) => type)).toEqual(["xstate.init", ...ends]);
    expect(history[2]?.event).toMatchObject({ output: 2 });
    expect(JSON.stringify([history, explanation])).not.toContain("xstate.reply");
  });

  it.each([
    ["keeps its reply while it is paused", 0, 0, "done"],
    ["keeps a timely reply while it is paused beyond its timeout", 0, 20_000, "done"],
    ["times out after a pause in which its reply came too late", 20_000, 0, "failed"],
  ])("%s", async (_, replyMs, resumeMs, end) => {
    const scene = new Scene();
    const receiver = await scene.place(to, "host", receiverOf([]));
    let isBroken = true;
    const invoke = {
      src: "question",
      input: { id: "host", event: { type: "keep" }, timeoutMs: 10_000 },
      onDone: "done",
      onError: "failed",
    };
    const after = { 100: { actions: assign(() => (isBroken ? fail() : {})) } };
    const machine = machineOf(
      { initial: "asking", states: { asking: { invoke, after }, done: {}, failed: {} } },
      { question: receiver.logic },
    );
    await scene.place("durable", "site", machine, { options: { retry: { maxAttempts: 1 } } });
    await scene.world.run(1_000 + replyMs);
    await scene.tell(receiver, { type: "release", answer: 1 });
    expect(await scene.settle(askersIn(scene).get("site"))).toMatchObject({ status: "paused", value: "asking" });
    await scene.world.run(resumeMs);
    isBroken = false;
    await scene.settle(askersIn(scene).resume("site"));
    expect(await scene.settle(askersIn(scene).until("site", end))).toMatchObject({ status: "active" });
  });

  it("leaves no dead letter and no warning if it is deleted before the reply", async () => {
    const { scene, go, tell, got } = await pair(kinds);
    await go({ type: "keep" });
    await scene.settle(askersIn(scene).delete("site"));
    await tell({ type: "release", answer: 1 });
    expect([got, scene.warnings, await scene.deadLetters()]).toEqual([[], [], []]);
  });
});

it.each(KINDS)("a durable step that is not stored sends no reply to a %s", async (from) => {
  const on = { spoil: { actions: [reply(replyTo, "unstored"), assign({ unstorable: () => new WeakMap() })] } };
  const { world, go, got } = await pair({ from, to: "durable" }, { on });
  await go({ type: "spoil" }, 5_000);
  await world.run(5_000);
  expect(got).toEqual([from === "durable" ? "ASK_TIMED_OUT" : "ASK_FAILED"]);
});

describe("a deploy that replaces the logic of a running invocation", () => {
  const endless = fromPromise(() => new Promise(() => {}));

  async function replace(before: AnyActorLogic, after: AnyActorLogic) {
    const scene = new Scene();
    const got: unknown[] = [];
    await scene.place("node", "host", receiverOf([]));
    const asker = await scene.place("durable", "site", askerOf(before, got));
    await scene.tell(asker, { type: "go", input: { event: { type: "keep" }, timeoutMs: HOUR_MS } });
    await deploy(scene, actorKind("durable-site", askerOf(after, got)));
    await scene.settle(
      askersIn(scene)
        .send("site", { type: "touch" })
        .catch(() => {}),
    );
    await scene.world.run(5_000);
    return { got, explanation: await scene.settle(askersIn(scene).explain("site")) };
  }

  it("pauses the actor with the reason if a promise has become an ask", async () => {
    const { explanation } = await replace(endless, ask("shop.host"));
    expect(explanation.pause?.reason).toContain("replaced by an ask");
  });

  it("runs the promise with the stored input if an ask has become one", async () => {
    const { explanation, got } = await replace(
      ask("shop.host"),
      fromPromise(({ input }) => Promise.resolve(input)),
    );
    expect(got).toContainEqual({ event: { type: "keep" }, timeoutMs: HOUR_MS });
    expect(explanation).toMatchObject({ value: "idle", timers: [] });
  });
});
