/** A `Buffer` in a snapshot comes back as one, and plain bytes stay plain. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import {
  decodeSnapshot,
  encodeContext,
  encodeSnapshot,
  surroundOfContext,
} from "../../src/actors/statechart/snapshot-codec.js";
import type { Stored } from "../../src/actors/statechart/stored-snapshot.js";
import { actorKind, fromWorkflow, operation, stepType, workflow } from "../../src/app.js";
import { testApp } from "../../src/testing/index.js";
import type { Surround } from "../../src/tree/protocol/payloads/payload-encoder.js";

const snapshotOf = (context: unknown): Stored => ({ status: "active", value: "idle", context });
const encode = (root: Stored): Uint8Array => encodeSnapshot(root, 1, () => undefined, Infinity);
const reload = (context: unknown): unknown => decodeSnapshot(encode(snapshotOf(context))).root.context;

const { value: contexts } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom<unknown>(Buffer.from("hi"), Uint8Array.of(1), new Date(1), 1),
    fc.array(tie("value"), { maxLength: 3 }),
    fc.tuple(tie("value"), fc.option(tie("value"), { nil: undefined })).map(([a, b]) => ({ a, b })),
  ),
}));

it("restores any mix of bytes, and writes the same whether it encodes the context or the whole snapshot", () => {
  const surround = surroundOfContext(snapshotOf(null), 1) as Surround;
  fc.assert(
    fc.property(contexts, (context) => {
      expect(reload(context)).toStrictEqual(context);
      expect(encodeContext(context, surround, Infinity)).toEqual(encode(snapshotOf(context)));
    }),
  );
});

it("restores a Buffer in a child's input, beside an error", () => {
  const children = { upload: { src: "upload", snapshot: { input: Buffer.from("hi") } } };
  const root = { ...snapshotOf({ error: new Error("no") }), children };
  expect(decodeSnapshot(encode(root)).root.children).toStrictEqual(children);
});

it("gives a Buffer memory of its own", () => {
  expect((reload(Buffer.from("hi")) as Buffer).buffer.byteLength).toBe(2);
});

it("keeps a step's Buffer in an actor through a reload under testApp, and gives it to callers", async () => {
  const sign = stepType("sign", operation<void, Buffer>());
  const signing = workflow("signing", operation<object, { signature: Buffer }>())
    .step("sign", sign, {})
    .returns(({ resultOf }) => ({ signature: resultOf("sign") }));
  const onDone = { target: "signed", actions: assign(({ event }) => event["output"] as object) };
  const show = assign(({ context }) => ({ text: (context["signature"] as Buffer).toString("base64") }));
  const machine = createMachine({
    initial: "signing",
    on: { fail: { actions: assign(() => expect.unreachable("as planned")) } },
    states: {
      signing: { invoke: { src: fromWorkflow(signing), input: {}, onDone } },
      signed: { on: { show: { actions: show } } },
    },
  } as never);
  const workflows = { definitions: [signing], executors: sign.implement(() => Buffer.from("hi")) };
  await using app = await testApp({
    name: "shop",
    logger: "silent",
    actors: [actorKind("contract", machine)],
    workflows,
  });
  await app.actors.of("contract").create("c");
  await app.actors.of("contract").until("c", "signed");
  // After a failed step, the actor is loaded from its snapshot.
  await expect(app.actors.of("contract").send("c", { type: "fail" })).rejects.toThrow("as planned");
  const { context } = await app.actors.of("contract").send("c", { type: "show" });
  expect(context).toStrictEqual({ signature: Buffer.from("hi"), text: "aGk=" });
});
