/** A wrong argument of an ask is named in its error. */
import { describe, expect, it } from "vitest";
import { createActor } from "xstate";
import { ask, InvalidOptionError, type MachineError } from "../../../src/index.js";
import { askerOf, KINDS, pair, receiverOf, Scene } from "./kit.js";

const event = { type: "echo" };

it.each([
  [[7], "to must be a node's address"],
  [[{ name: "order" }], "to must be a node's address"],
  [["shop.host", 7], "type must be an event's type"],
])("ask rejects the arguments %j", (args, text) => {
  expect(() => ask(...(args as [string]))).toThrow(text);
});

describe.each(KINDS)("an ask of a %s ends in onError", (from) => {
  it.each([
    ["no input", ask("shop.host"), undefined, "input must be"],
    ["the event as its input", ask("shop.host"), event, "input must be { event }"],
    ["no event", ask("shop.host"), {}, "input.event must be an event"],
    [
      "a reply as its event",
      ask("shop.host"),
      { event: { type: "xstate.reply", to: "" } },
      "input.event must be an event",
    ],
    ["another type", ask("shop.host", "double"), { event }, 'input.event.type must be "double"'],
    ["a wrong timeout", ask("shop.host"), { event, timeoutMs: "1s" }, "input.timeoutMs must be"],
    ["no id", ask((id) => `shop.${id}`), { event }, "input.id must be a string"],
    ["an id for a node", ask("shop.host"), { event, id: "a" }, "shop.host is a node and no kind"],
    ["create for a node", ask("shop.host"), { event, create: {} }, "left out unless the kind is durable"],
    ["a wrong path", ask("shop.no path"), { event }, "shop.no path"],
    ["a target that throws", ask((id) => new URL(id).host), { event, id: "a" }, "Invalid URL"],
  ])("with %s", async (_, logic, input, text) => {
    const scene = new Scene();
    const errors: MachineError[] = [];
    await scene.place("node", "host", receiverOf([]));
    await scene.tell(await scene.place(from, "site", askerOf(logic, [], errors)), { type: "go", input });
    expect(errors.map(({ message }) => message)).toEqual([expect.stringContaining(text)]);
  });
});

it.each(KINDS)("the handle of a %s rejects wrong options, and sends nothing", async (to) => {
  const { scene, receiver, heard } = await pair({ from: "plain", to });
  const asked = (options: object) => scene.settle(receiver.at(scene.root).ask({ type: "keep" } as never, options));
  for (const options of [
    { timeoutMs: -1 },
    { timeout: 1 },
    { signal: {} },
    { idempotencyKey: to === "durable" ? "" : "k" },
  ])
    await expect(asked(options)).rejects.toThrow(InvalidOptionError);
  await expect(asked({ signal: AbortSignal.abort(new Error("given up")) })).rejects.toThrow("given up");
  await scene.world.run(1_000);
  expect(heard).toEqual([]);
});

it.each(KINDS)("the handle of a %s sends no reply as an event", async (to) => {
  const { scene, receiver } = await pair({ from: "plain", to });
  const sent = receiver.at(scene.root).send({ type: "xstate.reply", to: "ask:1::durable-host/host" });
  await expect(scene.settle(sent)).rejects.toMatchObject({ code: expect.stringContaining("INVALID") });
});

it("says that an ask needs a node", () => {
  const errors: MachineError[] = [];
  createActor(askerOf(ask("shop.host"), [], errors))
    .start()
    .send({ type: "go", input: { event } });
  expect(errors).toMatchObject([{ code: "WRONG_STATE", message: expect.stringContaining("ask") }]);
});
