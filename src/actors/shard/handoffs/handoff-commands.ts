/**
 * The starts, cancels and releases of hand-offs, as messages in the outbox. Each service has a queue for starts and one
 * for ends, so that a start which has to wait delays no end. The tasks of `enqueueTask` have a queue of their own. No
 * kind can have such a name.
 *
 * These messages never expire: a delivery timeout begins at `sentAtMs`, and theirs never comes.
 */
import type { AnyEventObject } from "xstate";
import type { Meta } from "../../../tree/protocol/messages.js";
import { randomId } from "../../../base/time/clock.js";
import type { OutgoingTask } from "../../kind/enqueue-action.js";
import type { HandoffType } from "../../kind/handoff-logic.js";
import type { ActorAddress } from "../../kind/views.js";
import type { HandoffEnd, HandoffStart, TaskEnqueue } from "./handoff-port.js";
import { decodeMessage, type EncodedMessage, encodeOutgoing, type Message } from "../messages/messages.js";
import type { MessageBatch } from "../ports.js";

export interface HandoffQueue {
  readonly type: HandoffType;
  readonly holds: "starts" | "ends" | "enqueues";
}

interface Target {
  readonly type: HandoffType;
  readonly id: string;
}

export const ENQUEUES = "@task-enqueues";

const QUEUES: ReadonlyMap<string, HandoffQueue> = new Map([
  ["@task-starts", { type: "task", holds: "starts" }],
  ["@task-ends", { type: "task", holds: "ends" }],
  [ENQUEUES, { type: "task", holds: "enqueues" }],
  ["@workflow-starts", { type: "workflow", holds: "starts" }],
  ["@workflow-ends", { type: "workflow", holds: "ends" }],
]);
const NEVER_MS = 8_640_000_000_000_000;

/** Undefined for the queue of a kind. */
export function handoffQueueOf(name: string): HandoffQueue | undefined {
  return QUEUES.get(name);
}

export function startsQueueOf(type: HandoffType): string {
  return `@${type}-starts`;
}

export function endsQueueOf(type: HandoffType): string {
  return `@${type}-ends`;
}

/** @throws StepFailure */
export function startCommand(from: ActorAddress, to: Target, prepared: unknown, meta?: Meta): EncodedMessage {
  return { ...encode(from, startsQueueOf(to.type), to.id, { type: "start", prepared }, meta), opens: 1 };
}

/** Starts an open hand-off that its service does not have. @throws StepFailure */
export function restartCommand(from: ActorAddress, to: Target, prepared: unknown): EncodedMessage {
  return { ...encode(from, startsQueueOf(to.type), to.id, { type: "start", prepared, isRestart: true }), opens: 0 };
}

/** The id is random, as that of a hand-off is. @throws StepFailure, what `prepare` throws */
export function enqueueCommand(
  from: ActorAddress,
  task: OutgoingTask,
  atMs: number,
  random: () => number,
  meta?: Meta,
): EncodedMessage {
  const id = `${from.kind}-${randomId(random, 16)}`;
  return encode(from, ENQUEUES, id, { type: "enqueue", prepared: task.prepare(), atMs }, meta);
}

export function endCommand(from: ActorAddress, to: Target, type: "cancel" | "release"): EncodedMessage {
  return { ...encode(from, endsQueueOf(to.type), to.id, { type }), opens: -1 };
}

/** Releases a result that no actor waits for. Its hand-off no longer counts as open. */
export function strayRelease(from: ActorAddress, to: Target): EncodedMessage {
  return { ...endCommand(from, to, "release"), opens: 0 };
}

export function startsIn({ messages }: Pick<MessageBatch, "messages">): readonly HandoffStart[] {
  return messages.map((message) => startOf(message, decodeMessage(message.data) as Message));
}

export function enqueuesIn({ messages }: Pick<MessageBatch, "messages">): readonly TaskEnqueue[] {
  return messages.map((message) => {
    const decoded = decodeMessage(message.data) as Message;
    return { ...startOf(message, decoded), atMs: decoded.event["atMs"] as number };
  });
}

function startOf({ sequence, id }: MessageBatch["messages"][number], { from, event, meta }: Message): HandoffStart {
  const prepared: unknown = event["prepared"];
  return { sequence, id, actor: from.id, prepared, meta, isRestart: event["isRestart"] === true };
}

export function endsIn({ messages }: MessageBatch): readonly HandoffEnd[] {
  return messages.map(({ sequence, id, data }) => {
    const { from, event } = decodeMessage(data) as Message;
    return { sequence, id, actor: from.id, isCancel: event.type === "cancel" };
  });
}

function encode(from: ActorAddress, kind: string, id: string, event: AnyEventObject, meta?: Meta): EncodedMessage {
  return encodeOutgoing(from, { kind, id, event }, NEVER_MS, meta);
}
