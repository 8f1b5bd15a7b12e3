/** How an ask ends, for each kind of asker and receiver. */
import { describe, expect, it } from "vitest";
import { forwardTo } from "xstate";
import { z } from "zod";
import { actors } from "../../../src/actors.js";
import { ask, MachineError, reply } from "../../../src/index.js";
import { machineOf } from "../three-kinds.js";
import {
  type Args,
  askerOf,
  ASKERS,
  HOUR_MS,
  KINDS,
  pair,
  receiverOf,
  replyTo,
  sampledPairsOf,
  Scene,
  sendTo,
} from "./kit.js";

describe.each(sampledPairsOf(ASKERS))("$from asks $to", (kinds) => {
  const path = kinds.to === "node" ? "shop.host" : `${kinds.to}-host/host`;

  it("gets an answer of the same step or a later one, and only the first", async () => {
    const { scene, go, tell, got, heard } = await pair(kinds);
    await go({ type: "double", n: 21 });
    await go({ type: "echo" });
    await go({ type: "echo", value: { at: new Date(5) } });
    await go({ type: "keep" });
    expect(got.splice(0)).toEqual([42, undefined, { at: new Date(5) }]);
    for (const answer of ["first", "second"]) await tell({ type: "release", answer });
    expect(got).toEqual(["first"]);
    expect(heard.map((event) => event["replyTo"])).toEqual([
      expect.stringMatching(/^ask:[\w-]{36}:/),
      expect.stringMatching(/^ask:/),
    ]);
    expect([scene.warnings, await scene.deadLetters()]).toEqual([[], []]);
  });

  it("times out without asking again, and takes no reply to an ask that has ended", async () => {
    const { scene, world, go, leave, tell, got, errors, heard } = await pair(kinds);
    await go({ type: "keep" }, 5_000);
    await world.run(4_000);
    expect(got).toEqual([]);
    await world.run(1_000);
    expect(errors).toMatchObject([{ code: "ASK_TIMED_OUT", path, message: expect.stringContaining("5000 ms") }]);
    await go({ type: "keep" });
    await leave();
    await tell({ type: "release", answer: "late" });
    await world.run(5_000);
    expect([got, heard.length]).toEqual([["ASK_TIMED_OUT"], 2]);
    expect([scene.warnings, await scene.deadLetters()]).toEqual([[], []]);
  });

  it("fails at once if the event is ignored or invalid, or the receiver finishes", async () => {
    const events = z.looseObject({ type: z.string(), n: z.number().optional() });
    const { go, got, errors } = await pair(kinds, { host: { options: { events } } });
    for (const event of [{ type: "never" }, { type: "double", n: "two" }, { type: "finish" }]) await go(event);
    expect(got).toEqual(["ASK_IGNORED", "ASK_FAILED", "ASK_FAILED"]);
    for (const error of errors) expect([error instanceof MachineError, error.path]).toEqual([true, path]);
    expect(errors[2]?.message).toContain("finished before it replied");
  });

  it("gets the answer of the receiver's last step", async () => {
    const { go, got } = await pair(kinds);
    await go({ type: "last", n: 1 });
    expect(got).toEqual([2]);
  });

  it("fails when the receiver finishes with the question in its context", async () => {
    const { go, tell, got } = await pair(kinds);
    await go({ type: "keep" });
    await tell({ type: "finish" });
    expect(got).toEqual(["ASK_FAILED"]);
  });

  it("gets no answer from a step that crashes", async () => {
    const { world, go, got } = await pair(kinds);
    await go({ type: "crash", n: 1 }, 10_000);
    // A durable actor tries a stored message again.
    const isRetried = kinds.from === "durable" && kinds.to === "durable";
    expect(got).toEqual(isRetried ? [] : ["ASK_FAILED"]);
    await world.run(10_000);
    expect(got).toEqual([isRetried ? "ASK_TIMED_OUT" : "ASK_FAILED"]);
  });

  it("fails at once if the answer cannot be sent", async () => {
    const on = {
      odd: { actions: reply(replyTo, () => new WeakMap()) },
      huge: { actions: reply(replyTo, () => "x".repeat(9_000_000)) },
    };
    const { go, got, errors } = await pair(kinds, { on });
    for (const type of ["odd", "huge", "echo"]) await go({ type, value: 1 });
    expect(got).toEqual(["ASK_FAILED", "ASK_FAILED", 1]);
    for (const { message } of errors) expect(message).toContain("its answer cannot be sent");
  });
});

describe.each(sampledPairsOf(KINDS))("$from asks $to", (kinds) => {
  it("takes no reply with a wrong id, and crashes at no wrong replyTo", async () => {
    const { scene, go, tell, got, heard } = await pair(kinds);
    await go({ type: "keep" });
    const real = String(heard[0]?.["replyTo"]);
    const wrongIds = ["1", real.slice(4, 39), "0".repeat(36)].map((id) => `ask:${id}${real.slice(40)}`);
    const wrongPlaces = ["shop", "shop.nobody", ":durable-host/nobody"]
      .slice(0, kinds.to === "durable" ? 3 : 2)
      .map((at) => real.slice(0, 41) + at);
    // A durable receiver's reply is a stored message, which waits for a host of its kind.
    const wrongKinds = kinds.to === "durable" ? [] : ["ask:1::madeUp/1"];
    for (const forged of [...wrongIds, ...wrongPlaces, ...wrongKinds, "shop.site", 7, null])
      await tell({ type: "echo", replyTo: forged });
    await tell({ type: "release", answer: "real" });
    await scene.world.run(40_000);
    const warnings = [{ event: "machine.dropped", type: "a reply" }];
    expect([got, scene.warnings, await scene.deadLetters()]).toMatchObject([["real"], warnings, []]);
  });

  it("fails if the receiver does not exist", async () => {
    const { world, go, got } = await pair(kinds);
    await go({ type: "echo" }, HOUR_MS, { id: "nobody" });
    await world.run(kinds.to === "durable" ? 0 : 60_000);
    expect(got).toEqual(["ASK_FAILED"]);
  });

  it("keeps replyTo through a schema that strips unknown fields", async () => {
    const events = z.object({ type: z.string(), n: z.number() });
    const { go, got, heard } = await pair(kinds, { host: { options: { events } } });
    await go({ type: "double", n: 2, extra: true });
    expect([got, heard]).toEqual([[4], [{ type: "double", n: 2, replyTo: expect.any(String) }]]);
  });

  it("does not call a question ignored that was passed on", async () => {
    const pass = { actions: sendTo(kinds.from, "third", ({ event }: Args) => ({ ...event, type: "never" })) };
    const { scene, go, got, errors } = await pair(kinds, { on: { pass } });
    await scene.place(kinds.from, "third", receiverOf([]));
    await go({ type: "pass" });
    expect(got).toEqual(["ASK_FAILED"]);
    expect(errors[0]?.message).toContain("has passed the event never on");
  });

  it("leaves the reply to the machine to which it passes the question", async () => {
    const pass = {
      target: "done",
      actions: sendTo(kinds.from, "third", ({ event }: Args) => ({ ...event, type: "keep" })),
    };
    const { scene, go, got } = await pair(kinds, { on: { pass } });
    const third = await scene.place(kinds.from, "third", receiverOf([]));
    await go({ type: "pass" });
    expect(got).toEqual([]);
    await scene.tell(third, { type: "finish" });
    expect(got).toEqual(["ASK_FAILED"]);
  });
});

describe.each(ASKERS)("%s asks", (from) => {
  it.each(["node", "live"] as const)("a %s whose node stops, and fails at once", async (to) => {
    const { scene, receiver, go, got } = await pair({ from, to });
    await go({ type: "keep" });
    await scene.settle(receiver.node.stop());
    await scene.world.run(500);
    expect(got).toEqual(["ASK_FAILED"]);
  });

  it("a live actor that is stopped, and fails at once", async () => {
    const { scene, receiver, go, got } = await pair({ from, to: "live" });
    await go({ type: "keep" });
    await scene.settle(Promise.resolve(receiver.handle?.stop()));
    await scene.world.run(500);
    expect(got).toEqual(["ASK_FAILED"]);
  });

  it("a durable actor that is deleted, and fails at once", async () => {
    const { scene, go, got, errors } = await pair({ from, to: "durable" });
    await go({ type: "keep" });
    await scene.settle(actors(scene.root).of("durable-host").delete("host"));
    await scene.world.run(500);
    expect([got, errors[0]?.message]).toEqual([["ASK_FAILED"], expect.stringContaining("deleted")]);
  });

  it("a durable actor that it creates", async () => {
    const { scene, go, got } = await pair({ from, to: "durable" });
    await scene.settle(actors(scene.root).of("durable-host").delete("host"));
    await go({ type: "double", n: 1 });
    await go({ type: "double", n: 2 }, HOUR_MS, { create: {} });
    expect(got).toEqual(["ASK_FAILED", 4]);
  });

  it.each(["node", "live"] as const)("a %s whose process is killed, and times out", async (to) => {
    const { world, go, got } = await pair({ from, to });
    await go({ type: "keep" }, 20_000);
    world.kill("host");
    await world.run(20_000);
    expect(got).toEqual(["ASK_TIMED_OUT"]);
  });
});

describe.each(KINDS)("a durable actor asks a %s", (to) => {
  const on = {
    long: { actions: reply(replyTo, () => "x".repeat(20_000)) },
    many: { actions: reply(replyTo, () => Array.from({ length: 300_000 }, () => 0)) },
  };
  const small = { options: { maxSnapshotBytes: 10_000 } };

  it.each([{ site: small }, ...(to === "durable" ? [{ host: small }] : [])])(
    "and fails at once if the answer exceeds %j",
    async (limit) => {
      const { scene, go, got } = await pair({ from: "durable", to }, { on, ...limit });
      for (const type of ["long", "many", "echo"]) await go({ type, value: 1 });
      expect([got, await scene.deadLetters()]).toEqual([["ASK_FAILED", "ASK_FAILED", 1], []]);
    },
  );
});

it("answers the handle of a live actor, until that has ended", async () => {
  const { scene, receiver } = await pair({ from: "plain", to: "live" });
  const asked = (type: string) => scene.settle(Promise.resolve(receiver.handle?.ask({ type, n: 2 } as never)));
  expect(await asked("double")).toBe(4);
  await expect(asked("never")).rejects.toMatchObject({ code: "ASK_IGNORED" });
  await expect(asked("keep")).rejects.toMatchObject({ code: "ASK_TIMED_OUT" });
  expect(await asked("last")).toBe(4);
  await expect(asked("double")).rejects.toMatchObject({ code: "ASK_FAILED" });
});

describe.each(KINDS)("a %s", (kind) => {
  it("answers its own question", async () => {
    const scene = new Scene();
    const got: unknown[] = [];
    const target = kind === "node" ? (id: string) => `shop.${id}` : `${kind}-site`;
    const { config, implementations } = askerOf(ask(target), got);
    const machine = machineOf(
      { ...config, on: { echo: { actions: reply(replyTo, "own") } } },
      implementations.actors as never,
    );
    await scene.tell(await scene.place(kind, "site", machine), {
      type: "go",
      input: { id: "site", event: { type: "echo" } },
    });
    expect(got).toEqual(["own"]);
  });

  it("answers from the child machine to which it forwards the question", async () => {
    const scene = new Scene();
    const config = { invoke: { id: "child", src: "child" }, on: { double: { actions: forwardTo("child") } } };
    const receiver = await scene.place(kind, "host", machineOf(config, { child: receiverOf([]) }));
    expect(await scene.settle(receiver.at(scene.root).ask({ type: "double", n: 2 } as never))).toBe(4);
  });

  it.each(["node", "live"] as const)(
    "gets no question from a %s that cannot be sent, and the ask fails at once",
    async (from) => {
      const scene = new Scene();
      const got: unknown[] = [];
      const { logic } = await scene.place(kind, "host", receiverOf([]));
      for (const [n, value] of [new WeakMap(), "x".repeat(9_000_000)].entries()) {
        const input = { id: "host", event: { type: "echo", value }, timeoutMs: HOUR_MS };
        const onError = { actions: ({ event }: Args) => void got.push(event["error"].code) };
        await scene.place(from, `site${n}`, machineOf({ invoke: { src: logic, input, onError } }));
      }
      await scene.world.run(500);
      expect(got).toEqual(["ASK_FAILED", "ASK_FAILED"]);
    },
  );
});

it("a node's own code learns whether its machine has ignored a question, or has passed it on", async () => {
  const pass = { actions: sendTo("node", "third", ({ event }: Args) => ({ ...event, type: "never" })) };
  const { scene, receiver } = await pair({ from: "plain", to: "node" }, { on: { pass } });
  await scene.place("node", "third", receiverOf([]));
  const codeAt = (type: string) =>
    receiver
      .at(receiver.node)
      .ask({ type } as never)
      .catch(({ code }) => code);
  expect(await scene.settle(Promise.all(["never", "pass"].map(codeAt)))).toEqual(["ASK_IGNORED", "ASK_FAILED"]);
});
