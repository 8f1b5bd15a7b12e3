/** Which old contexts and events a machine's node keeps alive, and that their readers still get them. */
import { describe, expect, test } from "vitest";
import { type AnyActorRef, assign, createMachine, sendTo } from "xstate";
import { createNode, machineAt } from "../../src/index.js";
import { MACHINE_DETAIL, type MachineDetail } from "../../src/machine-nodes/views/operations.js";
import { census } from "../support/census.js";
import { PATIENTLY } from "../support/patience.js";
import { stage } from "./stage.js";

const MB = 1_000_000;
const COUNT_ONLY = { publicContext: ({ count }: { count: number }) => ({ count }) };

/** A machine that holds the frame of its latest event. */
function camera() {
  const frames = census();
  const runs: AnyActorRef[] = [];
  const machine = createMachine({
    context: { count: 0, frame: new Uint8Array(0) },
    entry: ({ self }) => void runs.push(self),
    initial: "filming",
    states: { filming: { on: { flash: "flashing" } }, flashing: { on: { frame: "filming" } } },
    on: {
      shot: { actions: assign(({ context, event }) => ({ count: context.count + 1, frame: event["frame"] })) },
      bug: {
        actions: () => {
          throw new Error("a bug");
        },
      },
    },
  });
  const send = (type: string): void => runs.at(-1)?.send({ type });
  const shoot = (count: number, bytes: number): void => {
    for (let n = 0; n < count; n++) runs.at(-1)?.send({ type: "shot", frame: frames.note(new Uint8Array(bytes)) });
  };
  return { machine, frames, runs, send, shoot };
}

async function studio(options: object = {}, child: object = {}) {
  const staged = stage();
  const filming = camera();
  const children = [{ id: "camera", machine: filming.machine, ...child }, { id: "panel" }];
  const root = staged.add("studio", { children, ...options });
  const panel = staged.add("studio.panel");
  await staged.world.run(10_000);
  const detail = (question: object = {}): Promise<MachineDetail> =>
    staged.settled(root.call("studio.camera", MACHINE_DETAIL, { boot: "", after: 0, ...question })) as never;
  return { ...staged, ...filming, root, detail, remote: machineAt(panel, "studio.camera") };
}

function counts(views: AsyncIterable<{ status: string; context: { count: number } }>): number[] {
  const seen: number[] = [];
  void (async () => {
    for await (const { status, context } of views) if (status === "active") seen.push(context.count);
  })();
  return seen;
}

const upTo = (last: number): number[] => Array.from({ length: last + 1 }, (_, n) => n);

describe("without a reader", () => {
  test("only the latest context and event stay alive", async () => {
    const { shoot, frames } = await studio();
    shoot(50, 1_000);
    await expect.poll(frames.alive, PATIENTLY).toBe(1);
  });

  test.each([10_000, MB])("the first contexts of %i bytes are released, although no step follows", async (bytes) => {
    const { world, add } = stage();
    const { machine, runs, shoot, frames } = camera();
    add("camera", { machine });
    await world.until(() => runs.length === 1, { withinMs: 5_000 });
    shoot(50, bytes);
    // The node's clock does not move during the poll, so only the bound in bytes can release these.
    await expect.poll(frames.alive, PATIENTLY).toBeLessThan((2 * MB) / bytes);
    await world.run(6_000);
    await expect.poll(frames.alive, PATIENTLY).toBe(1);
  });

  test("no view is made after a get, an until and a watch have ended", async () => {
    let views = 0;
    const { world, remote, settled, shoot, send } = await studio(
      {},
      { machineOptions: { publicContext: () => ({ count: ++views }) } },
    );
    await settled(remote.get());
    await settled(remote.until(() => true));
    const reached = remote.until("flashing");
    const stop = new AbortController();
    counts(remote.watch({ signal: stop.signal }));
    await world.run(1_000);
    stop.abort();
    await world.run(7_000);
    send("flash");
    await settled(reached);
    const before = views;
    shoot(50, 10);
    expect(views).toBe(before);
  });
});

describe("a watcher", () => {
  test("that is frozen keeps no hidden context alive, and gets each change", async () => {
    const { world, remote, shoot, frames } = await studio({}, { machineOptions: COUNT_ONLY });
    const seen = counts(remote.watch());
    await world.run(1_000);
    world.host("studio.panel").pause(3_000);
    shoot(500, 10_000);
    await expect.poll(frames.alive, PATIENTLY).toBe(1);
    await world.run(10_000);
    expect(seen).toEqual(upTo(500));
  });

  test("gets each change after a restart, also of large contexts", async () => {
    const { world, remote, shoot, send, runs } = await studio({}, { machineOptions: COUNT_ONLY });
    const seen = counts(remote.watch());
    await world.run(1_000);
    send("bug");
    await world.until(() => runs.length === 2, { withinMs: 5_000 });
    shoot(150, 100_000);
    await world.run(5_000);
    expect(seen).toEqual([0, ...upTo(150)]);
  });

  test("gets the first changes of a machine whose process was replaced", async () => {
    const { world, add } = stage();
    const { machine, runs, shoot } = camera();
    const studioNode = add("studio", { children: [{ id: "camera" }] });
    const first = add("studio.camera", { machine });
    await world.run(10_000);
    const seen = counts(machineAt(studioNode, "studio.camera").watch());
    await world.run(1_000);
    void first.stop();
    await world.run(3_000);
    world.process("second", (here) => createNode({ path: "studio.camera", ...here, logger: "silent", machine }));
    await world.until(() => runs.length === 2, { withinMs: 30_000 });
    shoot(20, 1_000);
    await world.run(10_000);
    expect(seen).toEqual([0, ...upTo(20)]);
  });

  test("gets the changes that it has missed in a long pause", async () => {
    const { world, remote, shoot } = await studio();
    const seen = counts(remote.watch());
    await world.run(1_000);
    world.host("studio.panel").pause(20_000);
    for (let second = 0; second < 19; second++) {
      shoot(2, 10);
      await world.run(1_000);
    }
    await world.run(30_000);
    expect(seen).toEqual(upTo(38));
  });

  test("gets the changes that it has missed in a long outage", async () => {
    const { world, remote, shoot } = await studio();
    const seen = counts(remote.watch());
    await world.run(1_000);
    world.network.partition(["studio"], ["studio.panel"]);
    for (let second = 0; second < 25; second++) {
      await world.run(1_000);
      shoot(1, 10);
    }
    world.network.heal();
    await world.run(30_000);
    expect(seen).toEqual(upTo(25));
  });

  test("sees a brief state in an outage that begins right after its first question", async () => {
    const { world, add } = stage();
    const machine = createMachine({
      initial: "a",
      states: { a: { after: { 15_000: "b" } }, b: { after: { 10: "c" } }, c: {} },
    });
    add("studio", { machine, children: [{ id: "panel" }] });
    const panel = add("studio.panel");
    await world.run(10_000);
    const seen: unknown[] = [];
    void machineAt(panel, "studio")
      .until("b")
      .then(
        ({ value }) => seen.push(value),
        () => {},
      );
    await world.run(1_000);
    world.network.partition(["studio"], ["studio.panel"]);
    await world.run(15_000);
    world.network.heal();
    await world.run(30_000);
    expect(seen).toEqual(["b"]);
  });

  test("gets the changes that it has missed while the node between them was stopped", async () => {
    const { world, add } = stage();
    const { machine, shoot } = camera();
    const children = [{ id: "camera" }, { id: "panel" }];
    const root = add("studio", { children });
    add("studio.camera", { machine });
    const panel = add("studio.panel");
    await world.run(10_000);
    const seen = counts(machineAt(panel, "studio.camera").watch());
    await world.run(1_000);
    void root.stop();
    for (let second = 0; second < 20; second++) {
      await world.run(1_000);
      shoot(1, 10);
    }
    world.process("second", (here) => createNode({ path: "studio", ...here, logger: "silent", children }));
    await world.run(30_000);
    expect(seen).toEqual(upTo(20));
  });

  test("that waits for a state gets it, although the machine has left it between two questions", async () => {
    const { world, remote, shoot, send, settled } = await studio();
    const reached = remote.until("flashing");
    await world.run(4_000);
    world.host("studio.panel").pause(3_000);
    await world.run(2_000);
    shoot(1, 10);
    send("flash");
    send("frame");
    shoot(1, 10);
    expect(await settled(reached)).toMatchObject({ value: "flashing", context: { count: 1 } });
  });
});

describe("with revealPayloads", () => {
  test("old contexts and events stay within 8 MiB, and a report has the steps that are left", async () => {
    const { world, shoot, send, frames, detail } = await studio({ revealPayloads: true });
    shoot(50, MB);
    await expect.poll(frames.alive, PATIENTLY).toBe(9);
    send("bug");
    await world.run(5_000);
    const { report = "" } = await detail({ withCrash: true, withReport: true });
    const { earlier } = JSON.parse(report);
    expect([earlier.context.count, earlier.steps.length]).toEqual([42, 8]);
  });

  test("a large table that all contexts share costs no step its context", async () => {
    const { add, settled, world } = stage();
    const table = new Uint8Array(20 * MB);
    const machine = createMachine({
      context: () => ({ count: 0, table }),
      on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
    });
    const node = add("lookup", { machine, machineOptions: COUNT_ONLY, revealPayloads: true });
    await world.run(10_000);
    await settled(Promise.all(upTo(29).map(() => machineAt(node, "lookup").send({ type: "add" }))));
    const detail = await settled(node.call("lookup", MACHINE_DETAIL, { boot: "", after: 0 }));
    expect(detail?.steps.map(({ context }) => context)).toEqual(upTo(30).map((count) => ({ count })));
  });

  test("the recorded inner machines stay within 8 MiB too", async () => {
    const { add, settled, world } = stage();
    const { machine: inner, shoot, frames } = camera();
    const node = add("studio", { machine: createMachine({ invoke: { src: inner } }), revealPayloads: true });
    await world.run(10_000);
    await settled(node.call("studio", MACHINE_DETAIL, { boot: "", after: 0, inner: true }));
    shoot(50, MB);
    await expect.poll(frames.alive, PATIENTLY).toBeLessThanOrEqual(9);
  });
});

describe("the view after an event", () => {
  test("is read once", async () => {
    const { add, settled, world } = stage();
    let reads = 0;
    const publicContext = () => ({
      get rows() {
        reads++;
        return upTo(2_000);
      },
    });
    const machine = createMachine({ context: { n: 0 }, on: { add: { actions: assign({ n: 1 }) } } });
    const node = add("table", { machine, machineOptions: { publicContext } });
    await world.run(1_000);
    const { context } = await settled(machineAt(node, "table").send({ type: "add" }));
    expect([context.rows.length, reads]).toEqual([2_001, 1]);
  });

  test("is that of the last step that the event has caused", async () => {
    const { add, settled, world } = stage();
    const again = sendTo(({ self }) => self, { type: "again" });
    const machine = createMachine({
      context: { n: 0 },
      on: { add: { actions: [assign({ n: 1 }), again as never] }, again: { actions: assign({ n: 2 }) } },
    });
    const node = add("table", { machine });
    await world.run(1_000);
    expect((await settled(machineAt(node, "table").send({ type: "add" }))).context).toEqual({ n: 2 });
  });
});
