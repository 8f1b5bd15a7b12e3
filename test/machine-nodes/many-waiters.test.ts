/** The work that a machine's node does for each of many callers of `until` and `watch`. */
import { expect, it, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { createNode, machineAt, memoryTransport } from "../../src/index.js";
import { SimulatedClock } from "../../src/testing/index.js";
import { activeStates } from "../../src/statechart/view.js";

vi.mock(import("../../src/statechart/view.js"), { spy: true });

const door = createMachine({
  context: { knocks: 0 },
  initial: "shut",
  on: { knock: { actions: assign({ knocks: ({ context }) => context.knocks + 1 }) } },
  states: { shut: { on: { open: "open", lock: "locked" } }, open: { on: { shut: "shut" } }, locked: {} },
});

async function startDoor() {
  const clock = new SimulatedClock();
  const node = createNode({ path: "door", transport: memoryTransport({ clock }), clock, machine: door });
  const shortly = (work: Promise<unknown>): Promise<unknown> => Promise.all([work, clock.advance(1)]);
  await shortly(node.start());
  const machine = machineAt(node, "door");
  const send = (type: string): Promise<unknown> => shortly(machine.send({ type }));
  return { clock, machine, send, [Symbol.asyncDispose]: () => shortly(node.stop()).then(() => {}) };
}

it("tests a change once for all callers who wait for the same state", async () => {
  await using started = await startDoor();
  const { clock, machine, send } = started;
  const opened = Array.from({ length: 200 }, () => machine.until("open"));
  const locked = machine.until("locked");
  await clock.advance(1);
  vi.mocked(activeStates).mockClear();
  for (let knocks = 0; knocks < 10; knocks++) await send("knock");
  // The callers repeat their questions meanwhile.
  await clock.advance(11_000);
  expect(vi.mocked(activeStates).mock.calls.length).toBeLessThan(100);
  for (const type of ["open", "shut", "lock"]) await send(type);
  expect(new Set((await Promise.all(opened)).map(({ value }) => value))).toEqual(new Set(["open"]));
  expect((await locked).value).toBe("locked");
});

async function clockReadsPerView(count: number): Promise<number> {
  await using started = await startDoor();
  const { clock, machine, send } = started;
  const watchers = Array.from({ length: count }, () => machine.watch());
  const nextViews = (): Promise<unknown> => Promise.all(watchers.map((watcher) => watcher.next()));
  await Promise.all([nextViews(), clock.advance(1)]);
  const now = vi.spyOn(clock, "now");
  await Promise.all([nextViews(), send("knock")]);
  return now.mock.calls.length / count;
}

it("does not check the other watchers for each view that it delivers", async () => {
  expect(await clockReadsPerView(200)).toBeLessThan(2 * (await clockReadsPerView(20)));
});
