/** An ask fails at once where a call would, and does not wait for its timeout. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, createMachine } from "xstate";
import { ask, machineAt, reply, sendToNode } from "../../../src/index.js";
import { stage } from "../stage.js";

const auction = createMachine({
  initial: "open",
  states: {
    open: {
      on: {
        bid: { actions: reply(({ event }) => (event as AnyEventObject)["replyTo"], "taken") },
        keep: { actions: () => {} },
        close: "sold",
      },
    },
    sold: { type: "final" },
  },
});

/** A machine that asks the auction at `go`, and notes the answer or the error's message. */
function bidder() {
  const got: unknown[] = [];
  const machine = createMachine({
    initial: "idle",
    on: { tell: { actions: sendToNode("house.auction", { type: "wave" }) } },
    states: {
      idle: { on: { go: "asking" } },
      asking: {
        invoke: {
          src: ask("house.auction"),
          input: ({ event }) => ({ event: { type: event["question"] ?? "bid" }, timeoutMs: 60_000 }),
          onDone: { target: "idle", actions: ({ event }) => void got.push(event.output) },
          onError: { target: "idle", actions: ({ event }) => void got.push((event.error as Error).message) },
        },
      },
    },
  });
  return { machine, got };
}

describe.each(["the same process", "another process"])("a machine in %s", (where) => {
  async function house(options = {}) {
    const scene = stage();
    const { machine, got } = bidder();
    const asker = where === "the same process" ? { id: "bidder", machine } : { id: "bidder" };
    const root = scene.add("house", { children: [{ id: "auction", machine: auction, ...options }, asker] });
    if (where === "another process") scene.add("house.bidder", { machine });
    await scene.world.run(3_000);
    const send = async (to: string, type: string, more = {}): Promise<void> => {
      void machineAt(root, `house.${to}`).send({ type, ...more });
      await scene.world.run(1_000);
    };
    return { ...scene, root, send, got };
  }

  it.each([false, true])("is told that its receiver has finished (behind an event: %s)", async (isBehind) => {
    const { send, got } = await house();
    await send("auction", "close");
    if (isBehind) await send("bidder", "tell");
    await send("bidder", "go");
    expect(got).toEqual([expect.stringContaining("it has ended and is not restarted")]);
  });

  it("is told that its receiver was terminated, and is answered after a restart", async () => {
    const { root, settled, send, got } = await house();
    await settled(root.terminateChild("auction"));
    await send("bidder", "tell");
    await send("bidder", "go");
    await settled(root.restartChild("auction"));
    await send("bidder", "go");
    expect(got).toEqual([expect.stringContaining("it has ended and is not restarted"), "taken"]);
  });

  it("is told that its receiver was killed with the question", async () => {
    const { root, settled, send, got } = await house({ shutdown: "brutal_kill" });
    await send("bidder", "go", { question: "keep" });
    await settled(root.terminateChild("auction"));
    expect(got).toEqual([expect.stringContaining("before")]);
  });
});

it("tells an asker that its remote receiver has finished", async () => {
  const { world, add, settled } = stage();
  const { machine, got } = bidder();
  const root = add("house", { machine, children: [{ id: "auction" }, { id: "clerk", machine: auction }] });
  add("house.auction", { machine: auction });
  await world.run(3_000);
  await settled(machineAt(root, "house.auction").send({ type: "close" }));
  await settled(machineAt(root, "house").send({ type: "go" }));
  expect(got).toEqual([expect.stringContaining("it has ended and is not restarted")]);
});

it("fails an ask whose answer has expired on its way", async () => {
  const { world, add, settled } = stage();
  let replyTo = "";
  const machine = createMachine({
    on: { read: { actions: ({ event }) => void (replyTo = event["replyTo"]) } },
    after: { 10_000: { actions: reply(() => replyTo as never, 1) } },
  });
  const root = add("shop", { children: [{ id: "scale" }, { id: "clerk", machine: auction }] });
  add("shop.scale", { machine });
  await world.run(3_000);
  const asked = machineAt(root, "shop.scale").ask({ type: "read" }, { timeoutMs: 600_000 });
  asked.catch(() => {});
  await world.run(1_000);
  world.host("shop.scale").disconnect();
  await world.run(45_000);
  world.host("shop.scale").reconnect();
  await world.run(10_000);
  await expect(settled(asked)).rejects.toThrow("its answer cannot be sent");
});

it("rejects the plain asks for which a call would find no room", async () => {
  const { world, add } = stage();
  const root = add("house", { linkQueueMax: 10, children: [{ id: "auction" }] });
  add("house.auction", { machine: auction, concurrency: 1, queueMax: 10 });
  await world.run(3_000);
  const asks = Array.from({ length: 200 }, () => machineAt(root, "house.auction").ask({ type: "bid" }));
  const outcomes = Promise.allSettled(asks);
  await world.run(5_000);
  expect((await outcomes)[0]).toMatchObject({ value: "taken" });
  expect((await outcomes).at(-1)).toMatchObject({ reason: { code: "ASK_FAILED", cause: { code: "OVERLOADED" } } });
});

it.each([
  ["shop.till", 1],
  [{ replyTo: "ask:1:shop" }, 1],
  ["", 0],
  [null, 0],
])("logs a reply to %j %i times", async (to, count) => {
  const { add, settled, world, logged } = stage();
  const root = add("shop", { machine: createMachine({ on: { go: { actions: reply(to as never, 1) } } }) });
  await world.run(1_000);
  await settled(machineAt(root, "shop").send({ type: "go" }));
  expect(logged("machine.dropped")).toHaveLength(count);
});
