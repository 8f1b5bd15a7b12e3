/**
 * The receiving side of `sendToNode` and `sendParent`: gives a machine the events of a post, one after the other.
 *
 * EBA1. What the machine cannot take now stays in the post, which waits in its lane and can expire there. So no backlog
 *       grows here, and no event is applied after it was logged as dropped.
 * EBA2. An event that crashes the machine does not cost the events behind it.
 * EBA3. Slow events do not add up to a stall, for which a supervisor would kill the process.
 */
import type { AnyEventObject } from "xstate";
import { codeOf, textOf } from "../../base/mishaps.js";
import { mustPause, mustYield } from "../../base/time/yielding.js";
import { type Hindrance, type Post, typeOf } from "../../tree/protocol/post.js";
import { claimedActor } from "../../statechart/sender-claims.js";
import { type Sender, senderOf } from "../../statechart/steps/step-marks.js";
import { reportLoss } from "../../events/losses.js";
import { assertArrived, type Receiver, takeEvent, type Validation, validEventOf } from "./receiving.js";
import { isUnknownEvent, logUnknownEvent } from "./unknown-events.js";
import { refuseQuestion } from "../../events/refusals.js";
import { YIELDING } from "../../events/wakers.js";

const REASON_LENGTH_MAX = 200;

/** The check of a post's oldest event by an asynchronous schema, which may never answer. */
interface Check {
  readonly to: Receiver;
  readonly hindrance: Hindrance;
  /** Null until the schema has answered. @throws what the schema has rejected with */
  result: (() => Awaited<Validation>) | null;
}

const checks = new WeakMap<Post, Check>();

export function takePost(to: Receiver, post: Post): Hindrance | undefined {
  const { clock } = to.runtime.core.options;
  if (mustYield(clock)) return YIELDING; // EBA3
  const machine = senderOf(post.from, { isMachine: true });
  for (;;) {
    // The event before this one may have invoked `nodeChildren`.
    to.childNews?.sendBeforeEventOf(post.from);
    const status = to.history.latest?.view.status ?? "not started";
    if (status !== "active") return notRunning(to, status); // EBA1, EBA2
    const hindrance = takeOldest(to, post, machine);
    if (hindrance !== undefined) return hindrance;
    post.skip(1);
    if (post.count === 0) return undefined;
    if (mustPause(clock)) return YIELDING;
  }
}

function notRunning({ runtime }: Receiver, status: string): Hindrance {
  const why = `the machine does not run: its status is "${status}"`;
  return { kind: "absent", why, isOfStop: runtime.core.isLeaving };
}

function takeOldest(to: Receiver, post: Post, machine: Sender | null): Hindrance | undefined {
  const { spec, runtime } = to;
  const { first: event, firstActor: actor } = post;
  const sender = actor === undefined ? machine : claimedActor(actor);
  try {
    assertArrived(spec, event);
    if (spec.events !== null) return takeChecked(to, post, event, sender);
    takeEvent(to, event, { meta: post.meta, sender, isOneWay: true, untilMs: post.untilMs });
    if (isUnknownEvent(spec.machine, event.type))
      logUnknownEvent(runtime.core, spec.machine, { type: event.type, from: post.from, to: runtime.core.path });
  } catch (error) {
    // A document or a timer that came first has ended the machine.
    if (codeOf(error) === "MACHINE_NOT_RUNNING") return notRunning(to, to.history.latest?.view.status ?? "");
    // The event has arrived. The machine has logged its crash, and has refused a question without what it has thrown.
    if (codeOf(error) === "MACHINE_CRASHED") return undefined;
    const why = textOf(error).slice(0, REASON_LENGTH_MAX).toWellFormed();
    const loss = { target: post.address, type: typeOf(event), count: 1, why, sender: sender?.name ?? post.from };
    reportLoss(runtime, post, loss);
    refuseQuestion(runtime, event, why);
  }
  return undefined;
}

/** @throws why the event was rejected */
function takeChecked(to: Receiver, post: Post, event: AnyEventObject, sender: Sender | null): Hindrance | undefined {
  const { spec } = to;
  const known = checks.get(post);
  const check = known?.to === to ? known : undefined;
  if (check?.result === null) return check.hindrance;
  if (known !== undefined) checks.delete(post);
  const result = check?.result?.() ?? (spec.events?.["~standard"].validate(event) as Validation);
  if ("then" in result) return awaitSchema(to, post, result);
  takeEvent(to, validEventOf(spec, event, result), { meta: post.meta, sender, isOneWay: true, untilMs: post.untilMs });
  return undefined;
}

function awaitSchema(to: Receiver, post: Post, validation: Promise<Awaited<Validation>>): Hindrance {
  let wake: (() => void) | null = null;
  const whenOver = (callback: () => void): void => void (wake = callback);
  const hindrance: Hindrance = { kind: "silent", why: "its schema has not answered", isOfSchema: true, whenOver };
  const check: Check = { to, hindrance, result: null };
  checks.set(post, check);
  const settle = (result: NonNullable<Check["result"]>): void => {
    check.result = result;
    wake?.();
  };
  validation.then(
    (result) => settle(() => result),
    (error: unknown) =>
      settle(() => {
        throw error;
      }),
  );
  return check.hindrance;
}
