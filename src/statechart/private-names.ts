/**
 * Tests an XState for the names that the runtime uses and XState does not document. Any minor release may change them, and
 * the runtime would then lose events or timers without an error.
 *
 * Each probe runs a small machine, and checks the behaviour behind one name. It starts no real timer.
 */
import {
  type AnyActor,
  type AnyActorLogic,
  type AnyActorScope,
  type AnyStateMachine,
  cancel,
  createActor,
  emit,
  enqueueActions,
  fromCallback,
  fromObservable,
  type InspectionEvent,
  raise,
  sendParent,
  sendTo,
  spawnChild,
  stopChild,
} from "xstate";
import { propertyOf } from "../base/mishaps.js";
import { STOP } from "./guards/held-step.js";
import { lendParent } from "./guards/lent-parent.js";
import { portOf } from "./port.js";
import { afterEffects } from "./guards/after-effects.js";

type CreateMachine = (config: object) => AnyStateMachine;
type Probe = (createMachine: CreateMachine) => boolean;

const PING = { type: "ping" };

const PROBES: Readonly<Record<string, Probe>> = {
  actionExecutor: handsOverActions,
  _transitions: reportsTransitions,
  _sendInspectionEvent: inspectsThroughSystem,
  _send: deliversToPort,
  "_relay or _parent": relaysToParent,
  "the resolve of sendParent": findsLentParent,
  "system.scheduler": schedulesTimers,
  _subscription: keepsSubscription,
  _deferred: queuesEffects,
  "the event types xstate.*": namesOwnEvents,
};

/** Returns the first name whose probe fails, or null. The installed XState runs the machines of `createMachine`. */
export function missingPrivateName(createMachine: CreateMachine): string | null {
  for (const [name, probe] of Object.entries(PROBES)) {
    try {
      if (!probe(createMachine)) return name;
    } catch {
      return name;
    }
  }
  return null;
}

function handsOverActions(createMachine: CreateMachine): boolean {
  const actions = {
    probe: "probe",
    "xstate.raise": raise(PING),
    "xstate.cancel": cancel("timer"),
    "xstate.emit": emit(PING),
    "xstate.spawnChild": spawnChild(fromCallback(ignore), { id: "child" }),
    "xstate.sendTo": sendTo("child", PING),
    "xstate.stopChild": stopChild("child"),
  };
  const types: string[] = [];
  const self = start(createMachine({}));
  const actionExecutor: AnyActorScope["actionExecutor"] = ({ type }) => void types.push(type);
  const scope = { self, system: self.system, defer: ignore, actionExecutor } as unknown as AnyActorScope;
  createMachine({ entry: Object.values(actions) }).getInitialSnapshot(scope, undefined);
  return types.join() === Object.keys(actions).join();
}

function reportsTransitions(createMachine: CreateMachine): boolean {
  const events: InspectionEvent[] = [];
  const actor = start(createMachine({ on: { ping: { actions: ignore } } }), (event) => events.push(event));
  actor.send(PING);
  const microstep = events.findLast(({ type }) => type === "@xstate.microstep");
  return Array.isArray(propertyOf(microstep, "_transitions"));
}

function inspectsThroughSystem(createMachine: CreateMachine): boolean {
  const actor = start(createMachine({}));
  const inspected = recordCalls(actor.system, "_sendInspectionEvent");
  actor.send(PING);
  return inspected.length > 0;
}

function deliversToPort(createMachine: CreateMachine): boolean {
  const received: unknown[] = [];
  const port = portOf("port", (event) => received.push(event));
  start(createMachine({ entry: sendTo(port, PING) }));
  return received.length === 1;
}

function relaysToParent(createMachine: CreateMachine): boolean {
  const echo = fromCallback(({ receive, sendBack }) => receive(sendBack));
  const parent = start(createMachine({ invoke: { id: "echo", src: echo } }));
  const child = propertyOf(propertyOf(parent.getSnapshot(), "children"), "echo") as AnyActor;
  const relayed = recordCalls(parent.system, "_relay");
  child.send(PING);
  const [source, target] = relayed.at(-1) ?? [];
  return source === child && target === parent && propertyOf(child, "_parent") === parent;
}

function findsLentParent(createMachine: CreateMachine): boolean {
  const received: unknown[] = [];
  const parent = portOf("parent", (event) => received.push(event));
  const actions = [sendParent(PING), enqueueActions(({ enqueue }) => enqueue.sendParent(PING))];
  const machine = createMachine({ on: { ping: { actions } } });
  const actor = start(machine);
  lendParent(actor.system, machine, parent);
  actor.send(PING);
  return received.length === actions.length;
}

function schedulesTimers(createMachine: CreateMachine): boolean {
  const states = { idle: { on: { ping: "waiting" } }, waiting: { after: { 50: "idle" }, on: { ping: "idle" } } };
  const actor = start(createMachine({ id: "door", initial: "idle", states }));
  const { scheduler } = actor.system;
  const scheduled = recordCalls(scheduler, "schedule");
  const cancelled = recordCalls(scheduler, "cancel");
  const cleared = recordCalls(scheduler, "cancelAll");
  actor.send(PING);
  actor.send(PING);
  actor.stop();
  const [, , event, delayMs] = scheduled[0] ?? [];
  const isScheduled = propertyOf(event, "type") === "xstate.after.50.door.waiting" && delayMs === 50;
  return isScheduled && cancelled.length > 0 && cleared.length > 0;
}

function keepsSubscription(): boolean {
  const actor = start(fromObservable(() => ({ subscribe: () => ({ unsubscribe: ignore }) })));
  return "_subscription" in (actor.getSnapshot() as object);
}

function queuesEffects(createMachine: CreateMachine): boolean {
  const order: string[] = [];
  const port = portOf("port", () => order.push("entry"));
  const src = fromCallback(({ self }) => afterEffects(self, () => order.push("invocation")));
  start(createMachine({ entry: sendTo(port, PING), invoke: { src } }));
  return order.join() === "entry,invocation";
}

function namesOwnEvents(createMachine: CreateMachine): boolean {
  const invoke = { id: "job", src: fromCallback(ignore), onDone: {}, onError: {}, onSnapshot: {} };
  const machine = createMachine({ id: "door", initial: "open", states: { open: { invoke, onDone: {} } } });
  const { transitions } = machine.getStateNodeById("door.open");
  const types = ["done.actor.job", "done.state.door.open", "error.actor.job", "snapshot.job"];
  const received: unknown[] = [];
  const actor = start(createMachine({}), (event) => event.type === "@xstate.event" && received.push(event.event.type));
  actor.send(STOP);
  const isStopped = propertyOf(actor.getSnapshot(), "status") === "stopped";
  return types.every((type) => transitions.has(`xstate.${type}`)) && received[0] === "xstate.init" && isStopped;
}

function start(logic: AnyActorLogic, inspect: (event: InspectionEvent) => void = ignore): AnyActor {
  const actor = createActor(logic, { inspect, clock: { setTimeout: ignore, clearTimeout: ignore } });
  // Without an observer, XState would throw the actor's error as an uncaught exception.
  actor.subscribe({ error: ignore });
  return actor.start();
}

/** Returns the arguments of each later call of the method. @throws TypeError if there is no such method */
function recordCalls(owner: object, name: string): unknown[][] {
  const method = (propertyOf(owner, name) as (...args: unknown[]) => unknown).bind(owner);
  const calls: unknown[][] = [];
  Reflect.set(owner, name, (...args: unknown[]) => {
    calls.push(args);
    return method(...args);
  });
  return calls;
}

function ignore(): void {}
