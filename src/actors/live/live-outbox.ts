/**
 * Delivers what the machines of one node send to live actors with `sendToActor`: in order, and at most once. A live actor
 * is often away, so lost events are logged as sparingly as those of `sendToNode`.
 */
import type { AnyEventObject } from "xstate";
import { runDetached } from "../../base/async-context.js";
import { sleep } from "../../base/async/sleep.js";
import { codeOf, propertyOf, textOf } from "../../base/mishaps.js";
import { DroppedEvents } from "../../events/dropped-events.js";
import { typeOf } from "../../tree/protocol/post.js";
import { replyToOf } from "../../tree/protocol/reply.js";
import { copyOfEvent } from "../../machine-nodes/events/event-copy.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { routerOf } from "../cluster/actors.js";
import { isTransient } from "../cluster/directory-client.js";
import { followEventToLiveActor } from "../kind/events-to-live-actors.js";
import type { LiveSender, MachineMessage } from "../kind/messenger.js";
import { LastMessages } from "./last-messages.js";
import { refuseQuestion } from "../../events/refusals.js";
import { isOnlyOfView } from "../../machine-nodes/events/sending.js";
import { untilAbandoned } from "./waiting-question.js";

/** For how long the root's word counts that no durable kind has a name, in milliseconds. */
const VERDICT_MS = 10_000;
/** How long events wait for the root's first word on a name, and the pause between two questions, in milliseconds. */
const FIRST_VERDICT_WAIT_MS = 60_000;
const ASK_PAUSE_MS = 250;

export interface LiveMessage extends MachineMessage {
  readonly kind: string;
  readonly event: AnyEventObject;
}

interface Verdict {
  readonly isLive: Promise<boolean>;
  untilMs: number;
}

const outboxes = new WeakMap<Endpoint, LiveOutbox>();

export function liveOutboxOf(node: Endpoint): LiveOutbox {
  const outbox = outboxes.get(node) ?? new LiveOutbox(node);
  outboxes.set(node, outbox);
  return outbox;
}

/** Resolves when the node's events for this `kind/id` have arrived or are lost. Undefined if it has none in flight. */
export function eventsInFlight(node: Endpoint, target: string): Promise<unknown> | undefined {
  return outboxes.get(node)?.latest.get(target);
}

/** The `replyTo` of each question that the node has on its way to a live actor. */
export function questionsInFlight(node: Endpoint): readonly string[] {
  return Array.from(outboxes.get(node)?.questions.values() ?? []);
}

class LiveOutbox {
  /** The `replyTo` of each question in flight, by its delivery. */
  readonly questions = new Map<Promise<unknown>, string>();
  /** The latest event in flight for each `kind/id`. */
  readonly latest = new Map<string, Promise<unknown>>();
  readonly #node: Endpoint;
  readonly #inFlight: LastMessages;
  readonly #dropped: DroppedEvents;
  /** By the name of the kind. */
  readonly #verdicts = new Map<string, Verdict>();

  constructor(node: Endpoint) {
    const runtime = runtimeOf(node);
    const { core, ending } = runtime;
    this.#node = node;
    this.#inFlight = new LastMessages(node);
    this.#dropped = new DroppedEvents(runtime, () => ending.departure.why !== "" && core.options.transport.connected);
  }

  /** `asDurable` is given for a kind's bare name, which a durable kind of another process may have too. */
  send({ kind, id, event, sender }: LiveMessage, send: LiveSender, asDurable?: (copy: AnyEventObject) => void): void {
    const copy = copyOfEvent(event);
    // An event that gives the kind itself waits too, so that it overtakes none that gave the name.
    const verdict = asDurable === undefined ? this.#verdicts.get(kind)?.isLive : this.#isLive(kind);
    const deliver = async (options: { signal?: AbortSignal }): Promise<unknown> => {
      const isLive = await verdict;
      if (asDurable !== undefined && isLive === false) return asDurable(copy);
      // A receiver in this process would otherwise take its step inside the sender's.
      await new Promise<void>((resolve) => this.#node.clock.defer(resolve));
      return send(this.#node, { id, event: copy, sender }, options);
    };
    const runtime = runtimeOf(this.#node);
    const target = `${kind}/${id}`;
    const drop = (error: unknown): void => {
      if (isOnlyOfView(error)) return;
      // An event that has crashed its receiver has arrived, and the receiver reports the crash.
      const hasArrived = codeOf(error) === "ACTOR_STEP_FAILED" && propertyOf(error, "outcome") === "unknown";
      if (!hasArrived) this.#dropped.note({ target, type: typeOf(event), count: 1, why: textOf(error), sender });
      refuseQuestion(runtime, copy, textOf(error));
    };
    const settled = runDetached(() => untilAbandoned(runtime.core, copy, deliver)).catch(drop);
    this.#inFlight.add(settled);
    if (sender !== undefined) followEventToLiveActor(runtime.core, sender, settled);
    this.latest.set(target, settled);
    void settled.then(() => this.latest.get(target) === settled && this.latest.delete(target));
    const replyTo = replyToOf(copy);
    if (replyTo === undefined) return;
    this.questions.set(settled, replyTo);
    void settled.then(() => this.questions.delete(settled));
  }

  /** Counts an event for `kind/id` as in flight, although it is only sent once the root has `answered`, if at all. */
  expect(target: string, answered: Promise<void>): void {
    this.#inFlight.add(answered.then(() => this.latest.get(target)));
  }

  /** A new question follows only the answer to the last one, so the events keep their order. */
  #isLive(kind: string): Promise<boolean> {
    const { clock } = this.#node;
    const last = this.#verdicts.get(kind);
    if (last !== undefined && clock.now() < last.untilMs) return last.isLive;
    const answered = this.#askRoot(kind, last === undefined ? FIRST_VERDICT_WAIT_MS : 0);
    const verdict = { isLive: answered.catch(() => last?.isLive ?? false), untilMs: Infinity };
    void verdict.isLive.then(() => (verdict.untilMs = clock.now() + VERDICT_MS));
    this.#verdicts.set(kind, verdict);
    return verdict.isLive;
  }

  /** Resolves with whether no durable kind has the name. Asks again for `waitMs` while the root is away. */
  async #askRoot(kind: string, waitMs: number): Promise<boolean> {
    const { clock } = this.#node;
    const router = routerOf(this.#node, kind);
    const untilMs = clock.now() + waitMs;
    for (;;) {
      try {
        await router.lookUp();
        return router.isUnknown;
      } catch (error) {
        if (!isTransient(error) || router.shards > 0 || clock.now() >= untilMs) throw error;
      }
      await sleep(clock, ASK_PAUSE_MS, router.ended);
      router.ended.throwIfAborted();
    }
  }
}
