/** Checks the input of an ask, and sends its question as `sendToNode` or `sendToActor` would. */
import type { AnyEventObject } from "xstate";
import { isKindName, isStorableName } from "../../base/actor-names.js";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf, textOf } from "../../base/mishaps.js";
import { delay, known, record } from "../../base/option-checks.js";
import type { AskInput } from "../../statechart/ask-snapshot.js";
import { surroundingsOf } from "../../statechart/host.js";
import { requireHost } from "../../statechart/logic.js";
import { eventProblem } from "../../statechart/view.js";
import { questionOf } from "../../tree/protocol/reply.js";
import { addService } from "../../tree/node/core/services.js";
import { actorCode, type ActorQuestion, loadActorRoutes } from "../../events/actor-routes.js";
import { refuseQuestion } from "../../events/refusals.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { copyOfEvent } from "../events/event-copy.js";
import { postEvent } from "../events/post-event.js";
import { outwardPort } from "../events/sending.js";

export type AskTarget = string | ((id: string) => string) | { readonly name: string };

/** @throws InvalidOptionError */
export function checkAskInput(to: AskTarget, type: string | undefined, input: AskInput): void {
  if (eventProblem(input) === null)
    throw new InvalidOptionError("input", undefined, "{ event }", "got the event itself");
  known("input", record("input", input), ["id", "event", "timeoutMs", "create", "idempotencyKey"]);
  const { id, event, timeoutMs, create } = input;
  const problem = eventProblem(event);
  if (problem !== null) throw new InvalidOptionError("input.event", undefined, "an event", `but ${problem}`);
  if (type !== undefined && event.type !== type)
    throw new InvalidOptionError("input.event.type", event.type, `"${type}"`);
  if (timeoutMs !== undefined) delay("input.timeoutMs", timeoutMs);
  const needsId = typeof to !== "string" || id !== undefined;
  if (needsId && !isStorableName(id))
    throw new InvalidOptionError("input.id", id, "a string of 1 to 1024 bytes without NUL");
  if (typeof to === "string" && needsId && !isKindName(to))
    throw new InvalidOptionError("input.id", id, `left out, because ${to} is a node and no kind`);
  for (const name of ["create", "idempotencyKey"] as const)
    if (input[name] !== undefined && !mayBeDurable(to, id))
      throw new InvalidOptionError(`input.${name}`, undefined, "left out unless the kind is durable");
  if (create !== undefined) known("input.create", record("input.create", create), ["input"]);
}

/** @throws InvalidOptionError */
export function checkAskKey(system: object, { idempotencyKey }: AskInput): void {
  if (idempotencyKey === undefined) return;
  if (!isStorableName(idempotencyKey))
    throw new InvalidOptionError("input.idempotencyKey", idempotencyKey, "a string of 1 to 1024 bytes without NUL");
  if (surroundingsOf(system).gate === undefined) return;
  const rule = "left out in a durable actor, whose question is stored and applied once; raise timeoutMs instead";
  throw new InvalidOptionError("input.idempotencyKey", idempotencyKey, rule);
}

/** The node's address, or the actor's `kind/id`. */
export function receiverOf(to: AskTarget, { id }: AskInput): string {
  if (typeof to === "function") return to(id as string);
  return id === undefined ? (to as string) : `${nameOf(to)}/${id}`;
}

export function sendQuestion(system: object, to: AskTarget, input: AskInput, replyTo: string, timeoutMs: number): void {
  const { id, create, idempotencyKey } = input;
  const event = questionOf(input.event, replyTo);
  const receiver = receiverOf(to, input);
  if (typeof to === "function" || id === undefined)
    return outwardPort(system, receiver, (sent) => postEvent(system, receiver, sent, timeoutMs)).send(event);
  const { gate, machineHost } = surroundingsOf(system);
  const question = { kind: nameOf(to), id, event, create, idempotencyKey };
  if (gate?.isStepping === true && mayBeDurable(to, id)) return gate.message?.(question);
  if (machineHost?.probe) return machineHost.probe.sentToActor(receiver, event, create);
  outwardPort(system, receiver, (sent) => toActor(system, to, { ...question, event: sent })).send(event);
}

function toActor(system: object, kind: object | string, question: ActorQuestion): void {
  if (actorCode.routes !== null) return actorCode.routes.ask(system, kind, question);
  const node = requireHost(system, "ask") as Endpoint;
  const runtime = runtimeOf(node);
  const event: AnyEventObject = copyOfEvent(question.event);
  const sent = loadActorRoutes(runtime.core)
    .then(() => actorCode.routes?.ask(system, kind, { ...question, event }))
    .catch((error: unknown) => refuseQuestion(runtime, event, textOf(error)));
  const forget = addService(node, { prepareStop: () => sent });
  void sent.then(forget);
}

function nameOf(kind: string | { readonly name: string }): string {
  return typeof kind === "string" ? kind : kind.name;
}

/** Only a durable kind has a version. */
function mayBeDurable(to: AskTarget, id: string | undefined): boolean {
  return typeof to === "string" ? id !== undefined : typeof propertyOf(to, "version") === "string";
}
