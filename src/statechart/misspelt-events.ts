/** Judges an event for which a machine has no transition: is it a typing mistake, or is it ignored on purpose? */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { isNearly } from "../base/misspellings.js";
import { describeMachine, withDescendants } from "./describe.js";

const LISTED_MAX = 5;
/** In a shorter word, another letter usually makes another word: `ping` and `pong`. */
const LONG_WORD = 6;

export interface EventVerdict {
  readonly isMisspelt: boolean;
  /** Names the nearest types that the machine handles. */
  readonly hint: string;
}

export function judgeUnknownEvent(machine: AnyStateMachine, type: string): EventVerdict {
  const { events } = describeMachine(machine);
  const meant = events.find((known) => looksMisspelt(type.toLowerCase(), known.toLowerCase()));
  if (meant === undefined) return { isMisspelt: false, hint: `it handles ${nearestOf(type, events)}` };
  return { isMisspelt: !withDescendants(machine.root).some(readsAnyEvent), hint: `did you mean ${meant}?` };
}

/** `paused` is no misspelling of `pause`, nor `quote.v2` of `quote.v1`. */
function looksMisspelt(type: string, known: string): boolean {
  if (type === known) return true;
  if (!isNearly(type, known) || stemOf(type) === stemOf(known)) return false;
  const rest = sharedLength(type, known) + 1;
  const isOneReplaced = type.length === known.length && type.slice(rest) === known.slice(rest);
  const lastWord = type.slice(type.lastIndexOf(".") + 1);
  return !isOneReplaced || lastWord.length >= LONG_WORD;
}

function stemOf(name: string): string {
  return name.replaceAll(/\d|d$/g, "");
}

/** Whether the machine can rest in this state with an `always`, which XState then tries with every event. */
function readsAnyEvent({ always = [] }: AnyStateNode): boolean {
  return always.length > 0 && always.every(({ guard, target }) => guard !== undefined || target === undefined);
}

function nearestOf(type: string, known: readonly string[]): string {
  if (known.length === 0) return "no event by name";
  const nearest = known.toSorted((one, other) => sharedLength(type, other) - sharedLength(type, one));
  const listed = nearest.slice(0, LISTED_MAX).join(", ");
  return known.length > LISTED_MAX ? `${listed} and others` : listed;
}

function sharedLength(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length++;
  return length;
}
