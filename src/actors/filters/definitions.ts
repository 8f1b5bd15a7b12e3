/**
 * Tells whether two releases give an actor the same states, tags and index fields. A row stores these _filter fields_, so
 * it is out of date once a deploy has changed the code that computes them.
 *
 * A _key_ names one thing that a filter can ask for, such as a tag. Its _definition_ is a hash of the code behind it, and
 * 0 if the release has none. Each key has its own definition, so a new index field leaves the filters on the others alone.
 */
import { createHash } from "node:crypto";
import { withDescendants } from "../../statechart/describe.js";
import { statePath } from "../../statechart/view.js";
import type { ActorKind } from "../kind/actor-kind.js";
import type { ActorFilter } from "../state/state.js";
import { nameOfEntry, returnedLiteralIn, tokensOf } from "../statechart/constant-expressions.js";
import { tracedValue } from "../statechart/traced-value.js";

/** Keys are the names of stored counters, so their form must not change. */
export const KEY_PREFIX = "filter:";
/** The parts of `index` that belong to no single field. */
const SHARED_INDEX = `${KEY_PREFIX}index`;
/** Defined if the kind has `migrate`. Without it, no deploy changes the states of a sleeping actor. */
export const MIGRATE = `${KEY_PREFIX}migrate`;
/** No filter asks for it, but a new version makes the hosts examine every row. */
const VERSION = `${KEY_PREFIX}version`;

export type Definitions = ReadonlyMap<string, number>;

const definitionsByKind = new WeakMap<ActorKind, Definitions>();

/** Returns the definitions by their keys. A kind without tags, `index` and `migrate` has none. */
export function definitionsOf(kind: ActorKind): Definitions {
  const definitions = definitionsByKind.get(kind) ?? findDefinitions(kind);
  definitionsByKind.set(kind, definitions);
  return definitions;
}

export function keyOf(type: "state" | "tag" | "index", name: string): string {
  return `${KEY_PREFIX}${type}:${hashOf(name)}`;
}

/** Returns the keys that the filter asks for. */
export function keysOf({ states = [], tags = [], index = {} }: ActorFilter): readonly string[] {
  return [
    ...states.map((path) => keyOf("state", path)),
    ...tags.map((tag) => keyOf("tag", tag)),
    ...Object.keys(index).map((field) => keyOf("index", field)),
  ];
}

/** Returns the keys whose definitions decide what matches the filter. */
export function dependenciesOf(filter: ActorFilter): readonly string[] {
  const keys = [...keysOf(filter)];
  if ((filter.states?.length ?? 0) > 0) keys.push(MIGRATE);
  if (Object.keys(filter.index ?? {}).length > 0) keys.push(SHARED_INDEX);
  return keys;
}

/** A hash of a function's text that comments, spaces and a minifier's names do not change. */
export function codeHashOf(source: string): number {
  return hashOf(withoutShortNames(tokensOf(source)));
}

function findDefinitions({ machine, settings, version }: ActorKind): Definitions {
  const code = new Map<string, string>();
  const add = (key: string, text: string): void => void code.set(key, `${code.get(key) ?? ""}\n${text}`);
  const states = withDescendants(machine.root).map(({ path, tags }) => ({ path: statePath(path), tags }));
  for (const { path, tags } of states.toSorted((left, right) => (left.path < right.path ? -1 : 1))) {
    for (const tag of tags) add(keyOf("tag", tag), path);
    if (settings.migrate !== undefined) add(keyOf("state", path), "");
  }
  if (settings.migrate !== undefined) add(MIGRATE, "");
  if (settings.index !== undefined) {
    for (const [key, text] of [...sourcesOf(String(settings.index)), ...tracesOf(settings.index)]) add(key, text);
  }
  if (code.size > 0) add(VERSION, version);
  return new Map(Array.from(code, ([key, text]) => [key, hashOf(text)]));
}

type Code = readonly (readonly [key: string, text: string])[];

function sourcesOf(source: string): Code {
  const literal = returnedLiteralIn(source);
  if (literal === null) return [[SHARED_INDEX, withoutShortNames(tokensOf(source))]];
  // The parameters are left out, because a new field may need another one.
  const statements = literal.opening.slice(literal.opening.indexOf(")") + 1);
  const fields = literal.entries.map((entry): Code[number] => {
    const name = nameOfEntry(entry);
    return [name === null ? SHARED_INDEX : keyOf("index", name), withoutShortNames(entry)];
  });
  return [[SHARED_INDEX, withoutShortNames(statements)], ...fields];
}

/** A minifier may choose other names in each build. */
function withoutShortNames(tokens: readonly string[]): string {
  const isMinified = (token: string, place: number): boolean =>
    /^[a-z_$][\w$]{0,2}$/i.test(token) && tokens[place - 1] !== ".";
  return tokens.map((token, place) => (isMinified(token, place) ? "_" : token)).join(" ");
}

/** What each field reads of an actor. Unlike the source text, this also shows a change in a function that `index` calls. */
function tracesOf(index: NonNullable<ActorKind["settings"]["index"]>): Code {
  try {
    const fields = Object.entries(index(tracedValue() as never));
    // A number may come from the clock.
    return fields.map(([name, value]) => [keyOf("index", name), typeof value === "number" ? "" : String(value)]);
  } catch {
    return [];
  }
}

/** A whole number above 0 that a counter can hold. */
function hashOf(text: string): number {
  return createHash("sha256").update(text).digest().readUIntBE(0, 6) + 1;
}
