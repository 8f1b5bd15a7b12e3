// An interlock: a pump may run only while its valve is open. The hardware keeps its state when a driver crashes.
import assert from "node:assert/strict";
import { type Bug, isCurrent, type Protocol, repeat, SUCCEEDS } from "./protocol.js";

const fresh = () => ({ isOpen: false, isPumping: false });
const outside = fresh();

const bugs = {
  // A repeated request starts the valve's travel again, which takes longer than the controller waits.
  repeatRestartsTravel: { cause: "plain", effect: "moving", proof: "send start" },
  // The controller closes the valve if the pump does not answer in time.
  closesAfterTimeout: {
    cause: "race",
    effect: "wrong",
    proof: "send start; wait 3300; hold top>pump; send stop; wait 2300",
  },
  // The controller assumes that a pump that has not answered does not run.
  stopSkipsPump: { cause: "race", effect: "wrong", proof: "hold pump>top; send start; wait 3300; send stop" },
  // The valve's driver closes the valve when it starts.
  valveClosesAtStart: { cause: "race", effect: "wrong", proof: "send start; wait 3300; crash valve" },
  // The pump's driver assumes at its start that the pump is off.
  pumpAssumesOff: { cause: "race", effect: "wrong", proof: "send start; wait 3300; crash pump; send stop" },
} satisfies Record<string, Bug>;

export const irrigation: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["start", "stop"],
  outcomes: SUCCEEDS,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const top = wiring.part<{ n: number }>("top");
    const machine = top.machine({
      context: { n: 0 },
      initial: "idle",
      states: {
        idle: { on: { start: { target: "opening", actions: top.set(({ context }) => ({ n: context.n + 1 })) } } },
        opening: {
          entry: top.tell("valve", "open"),
          after: repeat(2_000, "opening"),
          on: { opened: { guard: isCurrent, target: "starting" }, stop: "closing" },
        },
        starting: {
          entry: top.tell("pump", "run"),
          after: repeat(2_000, "starting"),
          on: {
            running: { guard: isCurrent, target: "watering" },
            stop: bug === "stopSkipsPump" ? "closing" : "stopping",
          },
        },
        watering: { after: { 30_000: "stopping" }, on: { stop: "stopping" } },
        stopping: {
          entry: top.tell("pump", "halt"),
          after: bug === "closesAfterTimeout" ? { 2_000: "closing" } : repeat(2_000, "stopping"),
          on: { halted: { guard: isCurrent, target: "closing" } },
        },
        closing: {
          entry: top.tell("valve", "close"),
          after: repeat(2_000, "closing"),
          on: { closed: { guard: isCurrent, target: "idle" } },
        },
      },
    });

    const v = wiring.part<{ n: number }>("valve");
    const close = () => void (outside.isOpen = false);
    const note = v.set(({ event }) => ({ n: event.n }));
    const valve = v.child({
      context: { n: 0 },
      entry: bug === "valveClosesAtStart" ? close : [],
      initial: "resting",
      on: { close: { target: ".resting", actions: [close, v.answer("top", "closed")] } },
      states: {
        resting: {
          on: {
            open: [
              { guard: () => outside.isOpen, actions: v.answer("top", "opened") },
              { target: "travelling", actions: note },
            ],
          },
        },
        travelling: {
          after: {
            3_000: { target: "resting", actions: [() => void (outside.isOpen = true), v.tell("top", "opened")] },
          },
          on: {
            open: { ...(bug === "repeatRestartsTravel" && { target: "travelling", reenter: true }), actions: note },
          },
        },
      },
    });

    const p = wiring.part("pump");
    const run = { target: "on", actions: [() => void (outside.isPumping = true), p.answer("top", "running")] };
    const halt = { target: "off", actions: [() => void (outside.isPumping = false), p.answer("top", "halted")] };
    const pump = p.child({
      initial: bug === "pumpAssumesOff" ? "off" : "reading",
      states: {
        reading: { always: [{ guard: () => outside.isPumping, target: "on" }, { target: "off" }] },
        off: { on: { run, halt: { actions: p.answer("top", "halted") } } },
        on: { on: { halt, run: { actions: p.answer("top", "running") } } },
      },
    });
    return { machine, children: [valve, pump] };
  },
  check(top) {
    assert.ok(outside.isOpen || !outside.isPumping, "the pump runs against a closed valve");
    if (top.value === "watering") assert.ok(outside.isPumping, "waters without the pump");
  },
  eventually: (top) => top.value === "idle" && !outside.isOpen && !outside.isPumping,
};
