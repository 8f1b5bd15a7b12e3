/** An ask from plain code ends its call when it ends itself, and is a part of its node's stop. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, assign, createMachine } from "xstate";
import { machineAt, reply } from "../../../src/index.js";
import { stage } from "../stage.js";

/** A machine that notes its questions, and answers the latest one after a second. */
function slowClerk() {
  const heard: AnyEventObject[] = [];
  const machine = createMachine({
    context: { replyTo: null as string | null },
    initial: "idle",
    on: {
      question: {
        target: ".thinking",
        actions: [assign({ replyTo: ({ event }) => event["replyTo"] }), ({ event }) => void heard.push(event)],
      },
    },
    states: {
      idle: {},
      thinking: { after: { 1_000: { target: "idle", actions: reply(({ context }) => context.replyTo, "yes") } } },
    },
  });
  return { machine, heard };
}

describe.each(["its parent", "its sibling"])("a question from %s that waits for a handler slot", (who) => {
  async function office() {
    const scene = stage();
    const { machine, heard } = slowClerk();
    let open = (): void => {};
    const opened = new Promise<void>((resolve) => (open = resolve));
    const root = scene.add("office", { children: [{ id: "desk" }, { id: "clerk" }] });
    scene.add("office.clerk", { machine, concurrency: 1, commands: { block: () => opened } });
    const desk = scene.add("office.desk");
    await scene.world.run(1_000);
    void root.command("clerk", "block");
    await scene.world.run(100);
    const freeSlot = async (): Promise<void> => {
      open();
      await scene.world.run(3_000);
    };
    return { ...scene, clerk: machineAt(who === "its parent" ? root : desk, "office.clerk"), heard, freeSlot };
  }

  it("is withdrawn when its signal aborts, unlike the next one", async () => {
    const { clerk, heard, freeSlot, world } = await office();
    const controller = new AbortController();
    const aborted = clerk
      .ask({ type: "question", n: 1 }, { signal: controller.signal })
      .catch((error: unknown) => error);
    const kept = clerk.ask({ type: "question", n: 2 });
    await world.run(100);
    controller.abort("no longer needed");
    await world.run(100);
    await freeSlot();
    expect(await aborted).toBe("no longer needed");
    expect(await kept).toBe("yes");
    expect(heard).toMatchObject([{ n: 2 }]);
  });

  it("is withdrawn at its timeout, without a warning", async () => {
    const { clerk, heard, freeSlot, world, logged } = await office();
    const asked = clerk.ask({ type: "question" }, { timeoutMs: 200 });
    const failure = asked.catch((error: unknown) => error);
    await world.run(500);
    await freeSlot();
    expect(await failure).toMatchObject({ code: "ASK_TIMED_OUT" });
    expect(heard).toEqual([]);
    expect(logged("command.undelivered")).toEqual([]);
  });
});

it("a stop waits for each open ask, and fails those that outlast it", async () => {
  const { add, world, settled } = stage();
  add("office", { children: [{ id: "desk" }, { id: "clerk", machine: slowClerk().machine }] });
  const desk = add("office.desk", { shutdownTimeoutMs: 3_000 });
  await world.run(1_000);
  const clerk = machineAt(desk, "office.clerk");
  expect(await settled(clerk.ask({ type: "question" }))).toBe("yes");
  const asks = Promise.allSettled([1, 2, 3].map((n) => clerk.ask({ type: "question", n })));
  await settled(desk.stop());
  const ended = { reason: { code: "ASK_FAILED", message: expect.stringContaining("office.desk has ended") } };
  expect(await asks).toMatchObject([ended, ended, { value: "yes" }]);
});

it("a question is a plain object with the event's fields, and then its own replyTo", async () => {
  const { add, world, settled } = stage();
  const { machine, heard } = slowClerk();
  const root = add("office", { children: [{ id: "clerk", machine }] });
  await world.run(1_000);
  const event = { n: 1, type: "question" };
  await settled(machineAt(root, "office.clerk").ask(event));
  expect(heard).toStrictEqual([{ ...event, replyTo: expect.stringMatching(/^ask:.*:office$/) }]);
  expect(Object.keys(heard[0] ?? {})).toEqual(["n", "type", "replyTo"]);
  expect(event).toEqual({ n: 1, type: "question" });
});
