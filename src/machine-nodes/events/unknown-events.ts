/**
 * Logs an _unknown event_: one from another machine for which the receiver has no transition in any state. XState ignores
 * it without a trace. A receiver with a schema is not checked, because the schema rejects or renames what it does not know.
 *
 * UEV1. Only a likely misspelling is a warning. Any other event may be meant for other receivers, or a later deploy.
 * UEV2. The nodes of one transport log a type once for all machines with the same id and events, within a bound.
 */
import type { AnyStateMachine } from "xstate";
import { shortened } from "../../base/mishaps.js";
import { describeMachine, hasTransitionFor } from "../../statechart/describe.js";
import { judgeUnknownEvent } from "../../statechart/misspelt-events.js";
import type { NodeCore } from "../../tree/node/core/core.js";

/** For each level, so that types with an id in them cannot hide a misspelling. */
const LOGGED_MAX = 100;
const TYPE_LENGTH_MAX = 100;

export interface UnknownEvent {
  readonly text: string;
  readonly isMisspelt: boolean;
}

interface SentEvent {
  readonly type: string;
  readonly from: string;
  readonly to: string;
}

type Logged = Readonly<Record<"warn" | "info", Map<string, UnknownEvent>>>;

const byTransport = new WeakMap<object, Logged>();

/** What the nodes of this node's transport have logged, the misspellings first. */
export function unknownEventsOf({ options }: NodeCore): readonly UnknownEvent[] {
  const logged = byTransport.get(options.transport);
  return logged === undefined ? [] : [...logged.warn.values(), ...logged.info.values()];
}

export function isUnknownEvent(receiver: AnyStateMachine, type: string): boolean {
  return !receiver.events.includes(type) && !hasTransitionFor(describeMachine(receiver), type);
}

export function logUnknownEvent(core: NodeCore, receiver: AnyStateMachine, sent: SentEvent): void {
  const { transport } = core.options;
  const logged = byTransport.get(transport) ?? { warn: new Map(), info: new Map() };
  byTransport.set(transport, logged);
  const { from, to } = sent;
  const type = shortened(sent.type, TYPE_LENGTH_MAX);
  const key = `${type} ${receiver.id} ${describeMachine(receiver).events.join()}`;
  if (logged.warn.has(key) || logged.info.has(key)) return; // UEV2
  const { isMisspelt, hint } = judgeUnknownEvent(receiver, sent.type);
  const level = isMisspelt ? "warn" : "info"; // UEV1
  if (logged[level].size >= LOGGED_MAX) return;
  const text = `${from} sent ${type} to ${to}, which has no transition for it; ${hint}`;
  logged[level].set(key, { text, isMisspelt });
  const fields = { event: "machine.unknownEvent", path: core.path, from, to, type };
  if (isMisspelt) core.log.warn(fields, text);
  else core.log.info(fields, text);
}
