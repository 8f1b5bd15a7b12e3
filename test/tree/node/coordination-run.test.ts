import { afterEach, expect, it, vi } from "vitest";
import {
  type CoordinationEffect,
  type CoordinationEvent,
  coordinationMachine,
} from "../../../machines/node/coordination.js";
import type { Clock } from "../../../src/base/time/clock.js";
import { CoordinationRun } from "../../../src/tree/node/coordination/coordination-run.js";
import type { Inspect } from "../../../src/tree/node/options/options.js";
import {
  CHILD,
  changed,
  cleanedUp,
  FAULT,
  INIT_TIMEOUT,
  NOBODY_READY,
  NONE,
  requested,
  SHUTDOWN,
  UPLINK_LOST,
} from "../../machines/coordination-kit.js";

afterEach(() => void vi.restoreAllMocks());

function startedRun(inspect: Inspect | null = null) {
  const timers = new Set<() => void>();
  const setTimeout = vi.fn<Clock["setTimeout"]>((callback) => {
    timers.add(callback);
    return callback;
  });
  const clearTimeout = (timer: object): void => void timers.delete(timer as () => void);
  const clock: Clock = { now: () => 0, wallNow: () => 0, defer: () => {}, setTimeout, clearTimeout };
  const entered: string[] = [];
  const steps: string[] = [];
  const port = {
    followsSteps: false,
    onEntered(_state: string): void {},
    emitted(effect: CoordinationEffect): void {
      if (effect.type !== "state.entered") return;
      entered.push(effect.state);
      port.onEntered(effect.state);
    },
    stepped: (event: CoordinationEvent): void => void steps.push(event.type),
  };
  const run = new CoordinationRun("shop.till", { ...CHILD, autonomous: false, clock, inspect }, true, port);
  run.start();
  return { run, port, entered, steps, timers, setTimeout };
}

it("takes a leaf through its states without a timer or an inspection observer", () => {
  const { run, entered, setTimeout } = startedRun();
  const inspect = vi.spyOn(run.actor.system, "inspect");
  run.send(requested(NONE));
  run.send(SHUTDOWN);
  run.stop();
  expect(entered).toEqual(["DISCONNECTED", "CONNECTING", "SYNCHRONIZED", "DISCONNECTED"]);
  expect(setTimeout).not.toHaveBeenCalled();
  expect(inspect).not.toHaveBeenCalled();
});

it("has no delayed transition in SYNCHRONIZED, whose timer would not be set", () => {
  expect(coordinationMachine.root.after).toEqual([]);
  expect(coordinationMachine.states["SYNCHRONIZED"]?.after).toEqual([]);
});

it("sets the init timeout of a node that waits, and clears it when the node is complete", () => {
  const { run, timers } = startedRun();
  run.send(requested(NOBODY_READY));
  expect(timers.size).toBe(1);
  run.send(changed(NONE));
  expect(timers.size).toBe(0);
});

it("reports steps only while the port follows them", () => {
  const { run, port, steps } = startedRun();
  run.send(requested(NONE));
  port.followsSteps = true;
  run.send(changed(NONE));
  port.followsSteps = false;
  run.send(UPLINK_LOST);
  expect(steps).toEqual(["children.changed"]);
});

it("reports the step in which the port begins to follow", () => {
  const { run, port, steps } = startedRun();
  port.onEntered = (state) => void (port.followsSteps = state === "SYNCHRONIZED");
  run.send(requested(NONE));
  expect(steps).toEqual(["coordination.requested"]);
});

it("reports a timer's step to a port that has begun to follow since the last event", () => {
  const { run, port, steps, timers } = startedRun();
  run.send(requested(NOBODY_READY));
  port.followsSteps = true;
  const [fire] = timers;
  fire?.();
  expect(steps).toEqual([INIT_TIMEOUT.type]);
});

it("shows a stopped actor to a reader that comes after the stop", () => {
  const { run } = startedRun();
  run.send(requested(NONE));
  run.send(SHUTDOWN);
  run.stop();
  expect(run.actor.getSnapshot()).toMatchObject({ value: "DISCONNECTED", status: "stopped" });
});

it("stops an actor at once that has been read", () => {
  const { run } = startedRun();
  const { actor } = run;
  run.stop();
  expect(actor.getSnapshot().status).toBe("stopped");
});

it("shows the stop to the option inspect", () => {
  const seen: string[] = [];
  const { run } = startedRun((event) => void (event.type === "@xstate.snapshot" && seen.push(event.event.type)));
  run.stop();
  expect(seen).toEqual(["xstate.init", "xstate.stop"]);
});

it("leaves no timer after its stop", () => {
  const { run, timers } = startedRun();
  for (const event of [requested(NONE), FAULT, cleanedUp(500)]) run.send(event);
  expect(timers.size).toBe(1);
  run.stop();
  expect(timers.size).toBe(0);
});

it("drops the events that wait when an effect stops it", () => {
  const { run, port, entered } = startedRun();
  port.onEntered = (state) => {
    if (state !== "SYNCHRONIZED") return;
    run.send(FAULT);
    run.stop();
  };
  run.send(requested(NONE));
  expect(entered.at(-1)).toBe("SYNCHRONIZED");
});
