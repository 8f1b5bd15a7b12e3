/**
 * The second half of the model: how an event or a call must end (rules 5 to 7). That is one outcome, except here:
 *
 * OPEN3. A message for an id that is not listed may reach a child that had that id, or gets it from the next list.
 *        One for a new entry may likewise outlast an unknown list at the end of its iteration.
 * OPEN4. If a step sends to another entry with the id of a child that has yet to start, and a later step of that iteration
 *        lists the child again, its messages may be lost. Rule 1 keeps the child, and rule 7 has replaced it.
 * OPEN5. A message may arrive or not while its child or the parent is being ended, unless rule 7 promises the second.
 * OPEN6. The caller decides when it repeats an idempotent call, so any later child with that id may answer it.
 */
import type { Call, Outcome } from "./history.js";
import { type Child, LAST_EVENTS_MS, type Message, type Model } from "./model.js";

type Parent = Model["parent"];

/** The node polls for the last events, so its second may be longer by this. */
const SLACK_MS = 50;

export function allowedOutcomes(message: Message, parent: Parent): ReadonlySet<Outcome> {
  const { call, isStray, bystanders, hadRival } = message;
  const allowed = new Set(call === null ? ofEvent(message, parent) : ofCall(message, call, parent));
  for (const name of bystanders.flatMap(namesOf)) allowed.add(name); // OPEN3
  if (isStray && call !== null) allowed.add("expired"); // OPEN3
  if (hadRival && call?.isIdempotent !== true) allowed.add(call === null ? "dropped" : "rejected"); // OPEN4
  return allowed;
}

function namesOf({ incarnations }: Child): Outcome[] {
  return incarnations.map(({ name }) => name);
}

function ofEvent({ child, incarnation, sentMs }: Message, { stoppedMs }: Parent): Outcome[] {
  const target = child?.incarnations[incarnation];
  if (child === null || target === undefined) return ["dropped"];
  const arrivalMs = Math.max(sentMs, target.readyMs); // Rule 6
  const sureUntilMs = Math.min(child.leftMs + LAST_EVENTS_MS, child.endedMs, stoppedMs); // Rule 7
  const possibleUntilMs = Math.min(child.leftMs + LAST_EVENTS_MS, child.endedMs, stoppedMs + LAST_EVENTS_MS);
  if (arrivalMs < sureUntilMs) return [target.name];
  return arrivalMs > possibleUntilMs + SLACK_MS ? ["dropped"] : [target.name, "dropped"]; // OPEN5
}

function ofCall(message: Message, call: Call, parent: Parent): Outcome[] {
  const { child, sentMs, successors, wasVacant, wasEarly } = message;
  const parentEndMs = Math.min(parent.finishedMs, parent.stoppedMs);
  const first = child === null ? ["rejected"] : atChild(message, child, sentMs + call.timeoutMs, parentEndMs);
  if (!call.isIdempotent || !(wasEarly || first.includes("rejected"))) return first;
  const repeated = [...first.filter((outcome) => outcome !== "rejected"), ...successors.flatMap(namesOf)]; // OPEN6
  return wasVacant || parentEndMs !== Infinity ? [...repeated, "rejected", "expired"] : repeated;
}

function atChild({ incarnation, sentMs }: Message, child: Child, deadlineMs: number, parentEndMs: number): Outcome[] {
  const { name = "", readyMs = Infinity } = child.incarnations[incarnation] ?? {};
  const answerMs = Math.max(sentMs, readyMs); // Rule 6
  const endMs = Math.min(child.leftMs, child.endedMs, parentEndMs);
  if (answerMs < Math.min(endMs, deadlineMs)) return [name];
  if (deadlineMs < endMs) return ["expired"];
  const secondMs = readyMs === Infinity ? 0 : LAST_EVENTS_MS; // Rule 7
  const goneMs = Math.min(child.leftMs + secondMs, child.endedMs) + SLACK_MS;
  const mayAnswer = answerMs <= Math.min(goneMs, deadlineMs) && readyMs !== Infinity;
  return ["rejected", ...(mayAnswer ? [name] : []), ...(deadlineMs <= goneMs ? ["expired"] : [])]; // OPEN5
}
