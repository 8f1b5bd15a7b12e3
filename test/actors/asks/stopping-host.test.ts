/** The stop of a node first lets its live actors answer the questions that they have taken. */
import { expect, it } from "vitest";
import { type AnyEventObject, type AnyStateMachine, assign } from "xstate";
import { z } from "zod";
import { actorKind, actors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind, sendToActor } from "../../../src/app.js";
import { reply } from "../../../src/index.js";
import { machineOf } from "../three-kinds.js";
import { type Args, askerOf, ASKERS, HOUR_MS, KINDS, pair, receiverOf, replyTo, Scene, sendTo } from "./kit.js";

const kept = ({ context }: Args): string => context.kept[0] as string;
const answer = reply(kept, "late");
const question = { type: "slow" } as never;

/** Runs the actions a second after a question. */
function slowly(...actions: unknown[]): AnyStateMachine {
  const keep = assign((args: Args) => ({ kept: [replyTo(args)] }));
  const states = {
    idle: { on: { slow: { target: "busy", actions: keep } } },
    busy: { after: { 1_000: { target: "idle", actions } } },
  };
  return machineOf({ context: { kept: [] }, initial: "idle", states });
}

it.each(ASKERS)("%s gets the answer that a live actor owes when its node stops", async (from) => {
  const scene = new Scene();
  const got: unknown[] = [];
  const receiver = await scene.place("live", "host", slowly(answer));
  const isPlain = from === "plain" || from === "client";
  const asker = await scene.place(isPlain ? "node" : from, "site", askerOf(receiver.logic, got));
  const note = (outcome: unknown): void => void got.push(outcome);
  const handle = receiver.at(from === "client" ? scene.client() : asker.node);
  if (isPlain) void handle.ask(question).then(note, note);
  await scene.tell(asker, isPlain ? { type: "wait" } : { type: "go", input: { id: "host", event: question } });
  await scene.settle(receiver.node.stop(), 1_000);
  await scene.world.until(() => got.length > (isPlain ? 1 : 0), { withinMs: 1_000 });
  expect(got.at(-1)).toBe("late");
  expect(scene.warnings).toEqual([]);
});

it("a question that is passed on among the node's live actors is still answered", async () => {
  const scene = new Scene();
  const worker = liveKind("worker", slowly(answer));
  const forward = sendToActor(worker, "one", ({ event }: Args) => event as never);
  const middle = liveKind("middle", machineOf({ on: { slow: { actions: forward } } }));
  const passOn = sendToActor(middle, "one", (args: Args) => ({ type: "slow", replyTo: kept(args) }) as never);
  const front = await scene.place("live", "host", slowly(passOn));
  await scene.settle(Promise.all([worker, middle].map((kind) => liveActors(front.node).of(kind).start("one"))));
  const asked = front.at(await scene.add("site")).ask(question);
  asked.catch(() => {});
  await scene.world.run(500);
  await scene.settle(front.node.stop(), 2_000);
  expect(await scene.settle(asked)).toBe("late");
});

it.each([...KINDS, "own durable"] as const)("events that go with the answer reach their %s target", async (to) => {
  const scene = new Scene();
  const heard: AnyEventObject[] = [];
  const slowCheck = (): Promise<boolean> => new Promise((done) => scene.world.clock.setTimeout(() => done(true), 100));
  const own = actorKind("own", receiverOf(heard), { events: z.object({ type: z.string() }).refine(slowCheck) });
  if (to !== "own durable") await scene.place(to, "third", receiverOf(heard));
  const note = { type: "note" };
  const send = to === "own durable" ? sendToActor(own, "one", note as never) : sendTo(to, "third", note);
  const receiver = await scene.place("live", "host", slowly(send, send, send, answer));
  await scene.settle(actors(receiver.node).host([own], { state: scene.state }));
  await scene.settle(actors(receiver.node).of(own).create("one"));
  const asked = receiver.at(await scene.add("site")).ask(question);
  asked.catch(() => {});
  await scene.world.run(500);
  await scene.settle(receiver.node.stop(), 1_000);
  expect(await scene.settle(asked)).toBe("late");
  await scene.world.until(() => heard.length === 3, { withinMs: 1_000 });
  expect(heard).toEqual([note, note, note]);
  expect(scene.warnings).toEqual([]);
});

it("a question that comes during the stop does not prolong it", async () => {
  const on = { hold: { actions: () => {} } };
  const { scene, receiver, asker, go, tell, got } = await pair({ from: "node", to: "live" }, { on });
  await go({ type: "keep" });
  const stopped = receiver.node.stop();
  const late = receiver.at(asker.node).ask({ type: "hold" } as never, { timeoutMs: HOUR_MS });
  late.catch(() => {});
  await scene.world.run(500);
  await tell({ type: "release", answer: 1 });
  await scene.settle(stopped, 100);
  expect(got).toEqual([1]);
  await expect(scene.settle(late, 100)).rejects.toMatchObject({ code: "ASK_FAILED" });
});

it("a question that is never answered takes less than half of the stop's time", async () => {
  const { scene, receiver, go, got } = await pair({ from: "node", to: "live" });
  await go({ type: "keep" });
  await scene.settle(receiver.node.stop({ timeoutMs: 2_000 }), 1_000);
  await scene.world.until(() => got.length > 0, { withinMs: 100 });
  expect(got).toEqual(["ASK_FAILED"]);
});

it("a stop does not wait when all questions are answered", async () => {
  const { scene, receiver, go } = await pair({ from: "node", to: "live" });
  await go({ type: "double", n: 1 });
  const beganMs = scene.world.clock.now();
  await scene.settle(receiver.node.stop());
  expect(scene.world.clock.now() - beganMs).toBeLessThan(30);
});
