/**
 * Gives a node's machine one event from outside: checks it, takes the step, and turns a failure into the caller's error.
 *
 * REC1. Documents and timers that have yielded come first, so that the event does not overtake them.
 * REC2. An event from another machine makes no view, so the context may hold anything, of any size.
 * REC3. A confined child may not read the machine, so its event's answer has only the data that `publicContext`
 *       selects, and nothing of what the machine has thrown.
 */
import type { AnyEventObject } from "xstate";
import { codeOf, textOf } from "../../base/mishaps.js";
import { EncodedResult } from "../../tree/protocol/payloads/encoded-result.js";
import { CONFINED, isOperatorName, OPERATOR, QUESTION } from "../../tree/protocol/machine-events.js";
import type { Meta } from "../../tree/protocol/messages.js";
import { eventOutcome } from "../../statechart/event-outcome.js";
import { EndlessLoopError } from "../../statechart/guards/loop-bounds.js";
import { routeProblem } from "../../statechart/routes-option.js";
import type { PlainActor, PlainStep } from "../../statechart/plain-actor.js";
import { type Sender, senderOf } from "../../statechart/steps/step-marks.js";
import { eventProblem, type MachineView } from "../../statechart/view.js";
import type { HandlerContext } from "../../tree/node/options/commands.js";
import { describeIssues } from "../../tree/node/options/schema-issues.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import type { ChildNews } from "../child-news.js";
import type { ResolvedMachine } from "../../node-api/machine-options.js";
import { crashFailure, machineFailure } from "../views/failures.js";
import type { MachineHistory } from "../views/history.js";
import { assertNotForged } from "./forged-events.js";
import { replyToOf, withReplyToOf } from "../../tree/protocol/reply.js";
import type { ReplyOrigin } from "../../events/open-asks.js";

/** The part of a `MachineHost` that takes events. */
export interface Receiver {
  readonly runtime: NodeRuntime;
  readonly spec: ResolvedMachine;
  readonly history: MachineHistory;
  readonly actor: PlainActor | null;
  readonly childNews: ChildNews | null;
  deliverDocuments(): void;
}

/** The view after an event. */
type Answer = MachineView | EncodedResult;

/** How an event has come. */
interface Delivery {
  readonly meta: Meta | null;
  readonly sender: Sender | null;
  /** Nobody reads the view after it. */
  readonly isOneWay: boolean;
  /** When its sender gives up. */
  readonly untilMs: number;
}

export type Validation = ReturnType<NonNullable<ResolvedMachine["events"]>["~standard"]["validate"]>;

/** Handles a call whose caller waits for the view after its event, or for a reply. */
export function receiveEvent(to: Receiver, event: unknown, { meta, caller, remainingMs }: HandlerContext): unknown {
  const { spec } = to;
  const isOneWay = meta?.[QUESTION] !== undefined;
  const sender = senderOf(operatorOf(meta) ?? caller);
  const untilMs = to.runtime.core.now() + remainingMs();
  to.actor?.timers.release(); // RMA2
  const take = (valid: AnyEventObject): unknown => {
    const view = takeEvent(to, valid, { meta, sender, isOneWay, untilMs });
    return isOneWay ? null : view;
  };
  assertArrived(spec, event);
  if (spec.events === null) return take(event);
  const validation = spec.events["~standard"].validate(event);
  return Promise.resolve(validation).then((result) => take(validEventOf(spec, event, result)));
}

/** A confined child cannot speak for a person. */
function operatorOf(meta: Meta | null): string | undefined {
  const name = meta?.[OPERATOR];
  return isOperatorName(name) && meta?.[CONFINED] === undefined ? name : undefined;
}

function assertRunning({ history }: Receiver): void {
  const status = history.latest?.view.status ?? "not started";
  if (status !== "active") throw machineFailure("MACHINE_NOT_RUNNING", `its status is "${status}"`);
}

/** Checks an event before the schema. The option `routes` is about the schema's output, whose `to` may differ. */
export function assertArrived(spec: ResolvedMachine, event: unknown): asserts event is AnyEventObject {
  assertEvent(event, spec.events !== null && spec.routes !== undefined ? null : spec);
}

export function validEventOf(spec: ResolvedMachine, given: unknown, result: Awaited<Validation>): AnyEventObject {
  if (result.issues !== undefined) throw machineFailure("MACHINE_EVENT_INVALID", describeIssues(result.issues));
  assertEvent(result.value, spec);
  return withReplyToOf(given, result.value);
}

/** Checks a route only if it is given the machine's `spec`. */
function assertEvent(event: unknown, spec: ResolvedMachine | null): asserts event is AnyEventObject {
  const problem = eventProblem(event) ?? (spec && routeProblem(event as AnyEventObject, spec.routes));
  if (problem !== null) throw machineFailure("MACHINE_EVENT_INVALID", problem);
}

/** Takes the step for a checked event, and measures it if the node has telemetry. */
export function takeEvent(to: Receiver, event: AnyEventObject, delivery: Delivery): Answer {
  const { history, spec } = to;
  const { meta } = delivery;
  const { options, path } = to.runtime.core;
  assertNotForged(to.runtime.core, event.type, meta);
  const name = spec.machine.id;
  const measured = options.telemetry?.begin({ kind: "machineEvent", name, path, about: event.type, meta });
  if (measured === undefined) return step(to, event, delivery);
  try {
    const view = measured.run(() => step(to, event, delivery));
    measured.end({ status: "completed", states: history.innermostStates });
    return view;
  } catch (thrown) {
    const code = codeOf(thrown);
    measured.recordError(code === "MACHINE_CRASHED" ? history.latest?.thrown : thrown);
    measured.end({ status: "failed", code, message: textOf(thrown), states: history.innermostStates });
    throw thrown;
  }
}

/** Runs `deliver`, which gives an ask of the machine its reply, as the step for an event of this type. */
export function takeReply(to: Receiver, type: string, { from, meta }: ReplyOrigin, deliver: () => void): void {
  const { options, path } = to.runtime.core;
  to.childNews?.sendBeforeEventOf(from);
  to.deliverDocuments(); // REC1
  to.actor?.timers.fireOverdue();
  const measured = options.telemetry?.begin({
    kind: "machineEvent",
    name: to.spec.machine.id,
    path,
    about: type,
    meta,
  });
  if (measured === undefined) return deliver();
  measured.run(deliver);
  measured.end({ status: "completed", states: to.history.innermostStates });
}

function step(to: Receiver, event: AnyEventObject, { meta, sender, isOneWay, untilMs }: Delivery): Answer {
  const { history } = to;
  to.deliverDocuments(); // REC1
  to.actor?.timers.fireOverdue();
  assertRunning(to);
  const stepsBefore = history.stepCount;
  let checked: ReturnType<MachineHistory["check"]> | undefined;
  const checkView = (after: MachineView, before: MachineView): Error | null => {
    checked = history.check(event.type, after, before);
    return checked instanceof Uint8Array ? null : checked;
  };
  const rejection = to.actor?.send(event, isOneWay ? null : checkView, sender); // REC2
  to.actor?.owed?.limit(replyToOf(event) ?? "", untilMs);
  if (rejection instanceof EndlessLoopError) {
    throw machineFailure(rejection.code, `the event ${event.type} was rejected, because ${rejection.message}`);
  }
  if (rejection) throw rejection;
  const taken = history.latest as PlainStep;
  const isConfined = meta?.[CONFINED] !== undefined; // REC3
  if (taken.view.status === "error")
    throw isConfined
      ? machineFailure("MACHINE_CRASHED", `it crashed on the event ${event.type}`)
      : crashFailure(event.type, taken.thrown);
  if (isOneWay) return taken.view;
  // An event that is ignored causes no further step.
  const isIgnored = taken.isIgnored && history.stepCount === stepsBefore + 1;
  if (operatorOf(meta) !== undefined) return eventOutcome(taken.view, !isIgnored);
  const isPrivate = isConfined && to.spec.publicContext === null;
  if (isPrivate) return withoutData(taken.view);
  // The step may have caused further steps.
  if (checked instanceof Uint8Array && history.stepCount === stepsBefore + 1) return new EncodedResult(checked);
  return new EncodedResult(history.sendable(taken, "the event was processed, but "));
}

function withoutData({ value, status, tags }: MachineView): MachineView {
  return { value, context: undefined, status, tags };
}
