/**
 * Gives equal states of the model one short key. States that differ only in the date count as equal.
 *
 * Most parts of a state are shared with the state before it. So each part gets a number, for which its text is made once.
 */
import { createHash } from "node:crypto";
import type { AnyMachineSnapshot } from "xstate";
import type { Member, ModelState, Timer } from "./state.js";
import { textOfValue } from "./value-text.js";

/** Of a longer text, only a hash is kept. */
const KEPT_LENGTH_MAX = 500;

export class StateKeys {
  readonly #ofTexts = new Map<string, number>();
  readonly #ofParts = new WeakMap<object, number>();
  #textLength = 0;

  /** `textLength` is that of the texts which it had to read for this key. */
  keyOf({ members, calls, timers, locks }: ModelState, outsideText: string): { key: string; textLength: number } {
    this.#textLength = 0;
    let key = `${this.#numberOfText(outsideText)}`;
    for (const path of Object.keys(members).toSorted()) key += ` ${this.#keyOfMember(path, members[path] as Member)}`;
    for (const call of calls) key += `c${this.#numberOf(call, () => ({ ...call, sinceMs: 0 }))}`;
    for (const timer of timers) key += `t${this.#numberOf(timer, () => partsOfTimer(timer))}`;
    for (const lock of locks) key += `l${this.#numberOf(lock, () => [lock.name, lock.path])}`;
    return { key, textLength: this.#textLength };
  }

  #keyOfMember(path: string, { snapshot, invocations, isUnlisted, owed }: Member): string {
    const inputs = (): unknown => invocations.map(({ name, actor }) => [name, actor.options.input]);
    const state = snapshot === null ? path : this.#numberOf(snapshot, () => [path, ...partsOf(snapshot), inputs()]);
    return `${state}${isUnlisted === true ? "-" : ":"}${invocations.length}${owed.join()}`;
  }

  #numberOf(part: object, value: () => unknown): number {
    const known = this.#ofParts.get(part);
    if (known !== undefined) return known;
    const number = this.#numberOfText(textOfValue(value()));
    this.#ofParts.set(part, number);
    return number;
  }

  #numberOfText(text: string): number {
    this.#textLength += text.length;
    const kept = text.length > KEPT_LENGTH_MAX ? createHash("sha256").update(text).digest("base64") : text;
    if (!this.#ofTexts.has(kept)) this.#ofTexts.set(kept, this.#ofTexts.size);
    return this.#ofTexts.get(kept) as number;
  }
}

function partsOfTimer({ path, id, event, hasHandle, isImminent }: Timer): readonly unknown[] {
  return [path, id, event, hasHandle, isImminent];
}

function partsOf({ value, context, status, historyValue }: AnyMachineSnapshot): readonly unknown[] {
  const history = Object.values<readonly { id: string }[]>(historyValue ?? {}).flat();
  return [value, context, status, history.map(({ id }) => id)];
}
