/** Finds the option types that users write in the built declarations, with their properties and what they include. */
import { join } from "node:path";
import { type Declaration, type Documented, entryPoints } from "./site/declarations.js";

export const ROOT = join(import.meta.dirname, "..");
export const DEFAULT_TAG = /@default\s+(.*?)\s*(?=\s@\w|\n\n|$)/s;

const names = (list: string): ReadonlySet<string> => new Set(list.split(/\s+/));

/** Results, messages, and the interfaces of storages and transports. They look like options, or take some. */
const NOT_WRITTEN_BY_USERS = names(
  `ActionRecord ActorErrorDetails ActorFilter AlarmChange Asker ChildCounts CommandErrorDetails DeadLetterQuery Decided
  EpochStore Facts HostOptions Log LogMachine MessageQuery NodeActionInput OpenKindOptions PublishOptions ReadOptions
  RetryOptions Starter StateManager StoreOperation WorkflowStarter`,
);

/** Types that users write only as a part of one other type. That type's table shows their properties. */
const MERGED = names(
  "Address GroupSettings RateLimit CommonAppOptions Rights ScheduleTargetOptions ScheduleTimingOptions SignalOptions",
);

/** What follows the name and the type parameters of an interface or a type alias. */
const HERITAGE = /^\w+ \w+(?:<.*?>)? (?:extends|=) (.*?);?$/;
/** One base type there: `Pick<A & B, "x" | "y">`, `Omit<A, "x">` or a plain name. */
const BASE = /(Pick|Omit)<([^,]+), ([^<>]+)>|\b([A-Z]\w+)/g;

/** Options that a type takes from other types: all of them, only `keys` (`Pick`), or all except `keys` (`Omit`). */
export interface Base {
  readonly types: readonly Declaration[];
  readonly how: "all" | "Pick" | "Omit";
  readonly keys: readonly string[];
}

export const oneLine = (text: string): string => text.replaceAll(/\s+/g, " ").trim();
const withoutComments = (signature: string): string => signature.replaceAll(/\/\*.*?\*\//gs, "");

function typesNamed(text: string, { file }: Declaration): readonly Declaration[] {
  return (withoutComments(text).match(/\b[A-Z]\w+/g) ?? []).flatMap((name) => file.find(name) ?? []);
}

/** The package's types that a signature takes. `Options["mode"]` takes only the type of one property. */
export function typesIn({ signature }: Documented, owner: Declaration): readonly Declaration[] {
  return [...new Set(typesNamed(signature.replaceAll(/\w+\["\w+"\]/g, ""), owner))];
}

/** Everything that users can import, and the types that it mentions. The building blocks of `machines` are left out. */
function publicDeclarations(): readonly Declaration[] {
  const found = new Set<Declaration>();
  for (const [specifier, file] of entryPoints(ROOT)) {
    if (specifier.endsWith("/machines")) continue;
    for (const declaration of [...file.exported].flatMap((name) => file.find(name) ?? [])) found.add(declaration);
  }
  // The set grows during the loop.
  for (const owner of found)
    for (const part of [owner, ...owner.members]) for (const type of typesNamed(part.signature, owner)) found.add(type);
  return [...found].filter(({ name }) => !NOT_WRITTEN_BY_USERS.has(name));
}

export const DECLARATIONS = publicDeclarations();

function directBasesOf(type: Declaration): readonly Base[] {
  const heritage = HERITAGE.exec(oneLine(withoutComments(type.signature)))?.[1] ?? "";
  // Of a union of object types, only the named parts of its variants count.
  const text = type.inlineMembers.length > 0 ? (heritage.match(/(?<=& )\w+Options\b/g)?.join(" & ") ?? "") : heritage;
  const expanded = text.replaceAll(
    /\(typeof (\w+)\)\[number\]/g,
    (_, name: string) => type.file.find(name)?.signature ?? name,
  );
  return [...expanded.matchAll(BASE)]
    .map(([, how, picked, keys = "", plain = ""]): Base => ({
      types: typesNamed(picked ?? plain, type),
      how: how === "Pick" || how === "Omit" ? how : "all",
      keys: keys.match(/(?<=")\w+(?=")/g) ?? [],
    }))
    .filter(({ types }) => types.length > 0);
}

const isMerged = ({ name }: Declaration): boolean => MERGED.has(name);

/** What a type includes from types that have their own table. */
export function basesOf(type: Declaration): readonly Base[] {
  return directBasesOf(type).flatMap((base) => (base.types.every(isMerged) ? base.types.flatMap(basesOf) : base));
}

/** A property, and the type that declares it. */
export interface Property extends Documented {
  readonly owner: Declaration;
}

/** The rows of a type's table. A name that several variants of a union have is listed once. */
export function propertiesOf(type: Declaration): readonly Property[] {
  const own = [...type.members, ...type.inlineMembers]
    // In a union, `everyMs?: undefined` only rules out the property of another variant.
    .filter(({ signature }) => !/^\w+\?: (undefined|never)$/.test(signature))
    .map((member) => ({ ...member, owner: type }));
  const merged = directBasesOf(type).flatMap(({ types, how, keys }) =>
    types
      .filter(isMerged)
      .flatMap(propertiesOf)
      .filter(({ name }) => keys.includes(name) === (how === "Pick")),
  );
  return [...own, ...merged].filter(({ name }, place, all) => all.findIndex((other) => other.name === name) === place);
}

const hasDefault = ({ signature, doc }: Documented): boolean => /^\w+\??:/.test(signature) && DEFAULT_TAG.test(doc);

export const OPTION_TYPES = DECLARATIONS.filter(
  (type) =>
    type.kind === "Types" &&
    !isMerged(type) &&
    (type.name.endsWith("Options") || [...type.members, ...type.inlineMembers].some(hasDefault)),
);

/** The parts of a declaration to which users pass values: a function itself, methods, and the properties of options. */
function inputsOf(owner: Declaration): readonly Documented[] {
  if (owner.kind === "Functions") return [owner];
  return OPTION_TYPES.includes(owner) ? owner.members : owner.members.filter(({ signature }) => /\(/.test(signature));
}

/** The functions, methods and options that take an option type. */
export function usesOf(type: Declaration): readonly string[] {
  const uses = DECLARATIONS.filter((owner) => owner !== type).flatMap((owner) =>
    inputsOf(owner)
      .filter((part) => part.signature.includes(type.name) && typesIn(part, owner).includes(type))
      .map((part) =>
        part === owner || /^(\(\)|constructor)$/.test(part.name) ? owner.name : `${owner.name}.${part.name}`,
      ),
  );
  return [...new Set(uses)];
}
