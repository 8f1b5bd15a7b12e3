/**
 * The latest messages of a node and the steps of its machine, for sequence diagrams.
 *
 * TP1. It exists only while somebody asks for it, or after the node has started beside a node that has one.
 * TP2. It takes a bounded number of events each second, and keeps a bounded number. Calls, heartbeats and the rest each have
 *      their own allowance, so that load hides no session; a change of state is always taken. A post counts as a call.
 * TP3. An answer is taken if its call was. Built-in operations, by which people look, never are.
 * TP4. Payloads leave the node only if its own options say so.
 */
import type { CoordinationEvent } from "../../../machines/node/coordination.js";
import { InvalidOptionError } from "../../base/errors.js";
import { sendableText } from "../../tree/protocol/fields.js";
import type { Message, UnknownMessage } from "../../tree/protocol/messages.js";
import { lastToken } from "../../tree/protocol/path.js";
import { encodePayload } from "../../tree/protocol/payloads/payload.js";
import { isEvents } from "../../tree/protocol/post.js";
import {
  EVENT_TYPES_MAX,
  EVENTS_MAX,
  FIRST_SNAPSHOT,
  isSequenceQuestion,
  type MachineSnapshot,
  type RecordedEvent,
  type SequencePage,
} from "../../tree/protocol/sequence.js";
import { Alarm } from "../../base/time/alarm.js";
import { type Clock, randomId } from "../../base/time/clock.js";
import type { Children } from "../../tree/node/children/children.js";
import type { Coordinator } from "../../tree/node/coordination/coordinator.js";
import type { NodeCore, Tap } from "../../tree/node/core/core.js";
import { isBuiltIn } from "../../tree/node/routing/built-in-lane.js";
import { contentOf, type MessageContent } from "./message-content.js";
import { callIdOf, isHeartbeat, smallPayloadOf } from "./message-summary.js";
import { type ShownMessage, ShownMessages } from "./shown-messages.js";

interface RecordingPort {
  readonly core: NodeCore;
  readonly coordinator: Coordinator;
  readonly children: Children;
  readonly uplink: { readonly parentBoot: string } | null;
}

/** It goes on so long without a question: a node that was cut off can then tell what it did meanwhile. */
const KEPT_MS = 30_000;
const CALLS_MAX = 1_000;
const EACH_SECOND = { calls: 20, answers: 100, heartbeats: 20, others: 50 } as const;

type Allowance = keyof typeof EACH_SECOND;

/** What all messages of one call are recorded with. */
interface RecordedCall {
  readonly name: string;
  readonly eventTypes?: readonly string[];
}

export function recordingOf(node: RecordingPort): Recording {
  const { core } = node;
  return core.tap instanceof Recording ? core.tap : (core.tap = new Recording(node));
}

function postOf({ name = "", events }: MessageContent): Pick<RecordedEvent, "name" | "eventTypes" | "eventSenders"> {
  return events === null ? { name } : { name, eventTypes: events.types, eventSenders: events.senders ?? [] };
}

class Recording implements Tap {
  readonly isRecording = true;
  readonly #node: RecordingPort;
  readonly #id: string;
  readonly #events: { readonly event: RecordedEvent; readonly bytes: number }[] = [];
  /** The calls that were taken, by id. */
  readonly #calls = new Map<string, RecordedCall>();
  readonly #shownMessages = new ShownMessages((path) => this.#bootOf(path));
  readonly #alarm = new Alarm(this);
  readonly #undo: () => void;
  /** The tap of the option `inspect` or of the trace, which goes on during the recording and after it. */
  readonly #inspector: Tap | null;
  #left: Record<Allowance, number> = { ...EACH_SECOND };
  #count = 0;
  #skipped = 0;
  #state: string;
  #wantedUntilMs = 0;
  #heartbeatsUntilMs = -Infinity;

  constructor(node: RecordingPort) {
    this.#node = node;
    this.#inspector = node.core.tap;
    this.#id = randomId(node.core.options.random, 12);
    this.#state = node.coordinator.state;
    this.#undo = node.core.emitter.on("node.ended", () => this.#close());
  }

  get clock(): Clock {
    return this.#node.core.options.clock;
  }

  /** Records although no question has come yet. A root is already CONNECTING at its first handshake. */
  awaitReader(): void {
    const nowMs = this.clock.now();
    const { path } = this.#node.core;
    this.#wantedUntilMs = nowMs + KEPT_MS;
    this.#alarm.coverUntil(nowMs + 1_000);
    this.#note({ from: path, to: path, kind: FIRST_SNAPSHOT, snapshot: this.#snapshot() });
  }

  /** @throws InvalidOptionError */
  answer(question: unknown): SequencePage {
    const nowMs = this.clock.now();
    this.#alarm.coverUntil(nowMs + 1_000);
    if (!isSequenceQuestion(question))
      throw new InvalidOptionError("input", question, "{ recording, after, heartbeats }");
    this.#wantedUntilMs = nowMs + KEPT_MS;
    if (question.heartbeats) this.#heartbeatsUntilMs = this.#wantedUntilMs;
    const events = this.#latest(question.recording === this.#id ? question.after : 0, question.heartbeats);
    return { recording: this.#id, events, skipped: this.#skipped, snapshot: this.#snapshot() };
  }

  wake(nowMs: number): number {
    this.#left = { ...EACH_SECOND };
    if (nowMs < this.#wantedUntilMs) return nowMs + 1_000;
    this.#close(); // TP1
    return Infinity;
  }

  carried(from: string, to: string, messages: readonly (Message | UnknownMessage)[], session?: string): void {
    this.#inspector?.carried(from, to, messages, session);
    for (const shown of this.#shownMessages.of(from, to, messages, session)) {
      if (this.#takes(shown.message)) this.#noteMessage(from, to, shown);
    }
  }

  stepped(event: CoordinationEvent): void {
    const { core, coordinator } = this.#node;
    const isChange = coordinator.state !== this.#state;
    // The timer of a recovery without a limit rings at once, to no effect.
    if (!isChange && (event.type.startsWith("xstate.") || !this.#allows("others"))) return;
    const detail = isChange ? `${this.#state} → ${coordinator.state}` : "";
    this.#state = coordinator.state;
    this.#note({
      from: core.path,
      to: core.path,
      kind: event.type,
      ...(isChange && { detail }),
      snapshot: this.#snapshot(),
    });
  }

  #bootOf(path: string): string | undefined {
    const { core, children, uplink } = this.#node;
    if (path === core.path) return core.boot;
    return path === core.parentPath ? uplink?.parentBoot : children.get(lastToken(path))?.boot;
  }

  #takes(message: Message): boolean {
    if (isEvents(message) || message.kind.endsWith(".waiting")) return this.#allows("calls");
    if ("name" in message) return !isBuiltIn(message.name) && this.#allows("calls");
    const callId = callIdOf(message);
    const isProgress = message.kind === "status.progress";
    if (callId !== undefined) return this.#calls.has(callId) && this.#allows(isProgress ? "calls" : "answers"); // TP3
    if (!isHeartbeat(message.kind)) return this.#allows("others");
    return this.clock.now() < this.#heartbeatsUntilMs && this.#left.heartbeats-- > 0;
  }

  #allows(allowance: Allowance): boolean {
    if (this.#left[allowance]-- > 0) return true; // TP2
    this.#skipped++;
    return false;
  }

  #noteMessage(from: string, to: string, shown: ShownMessage): void {
    const { message } = shown;
    const { kind, seq } = message;
    const content = contentOf(shown, EVENT_TYPES_MAX);
    const detail = sendableText(content.detail);
    const hidesPayload = !this.#node.core.options.revealPayloads || (isEvents(message) && content.events === null);
    const payload = hidesPayload ? undefined : smallPayloadOf(message); // TP4
    this.#note({
      from,
      to,
      kind,
      seq,
      ...(isEvents(message) ? postOf(content) : this.#callOf(message, content)),
      ...(detail !== "" && { detail }),
      ...(payload && { payload }),
    });
  }

  #callOf(message: Message, { events }: MessageContent): Pick<RecordedEvent, "callId" | "name" | "eventTypes"> {
    const callId = callIdOf(message);
    if (callId === undefined) return {};
    if ("name" in message) {
      this.#calls.set(callId, { name: sendableText(message.name), ...(events && { eventTypes: events.types }) });
    }
    if (this.#calls.size > CALLS_MAX) this.#calls.delete(this.#calls.keys().next().value as string);
    return { callId: sendableText(callId), name: "", ...this.#calls.get(callId) };
  }

  #note(facts: Omit<RecordedEvent, "number" | "atMs">): void {
    const event = { number: ++this.#count, atMs: this.clock.wallNow(), ...facts };
    this.#events.push({ event, bytes: encodePayload(event, "event").length });
    if (this.#events.length > EVENTS_MAX) this.#events.shift();
  }

  /** As many as fill half a message. */
  #latest(after: number, heartbeats: boolean): readonly RecordedEvent[] {
    const wanted = this.#events.filter(({ event }) => event.number > after && (heartbeats || !isHeartbeat(event.kind)));
    let roomBytes = this.#node.core.maxBodyBytes() / 2;
    return wanted.slice(wanted.findLastIndex(({ bytes }) => (roomBytes -= bytes) < 0) + 1).map(({ event }) => event);
  }

  #snapshot(): MachineSnapshot {
    const { state, context, failure } = this.#node.coordinator;
    const { counts, uplinkOpen, retryInMs } = context;
    return { value: state, context: { counts, uplinkOpen, retryInMs, failure: failure && sendableText(failure) } };
  }

  #close(): void {
    this.#node.core.tap = this.#inspector;
    this.#alarm.stop();
    this.#undo();
  }
}
