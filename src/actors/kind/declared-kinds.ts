/** The kinds that this process has declared, for senders that give only a kind's name. */
import type { AnyStateMachine } from "xstate";
import { isNearly } from "../../base/misspellings.js";

/** What a durable and a live kind have in common. */
export interface DeclaredKind {
  readonly name: string;
  readonly machine: AnyStateMachine;
  readonly settings: { readonly events: unknown };
}

export const durableKindNames = new Set<string>();
/** The latest durable kind of each name, or else the latest live kind. */
const byName = new Map<string, DeclaredKind>();

export function declareKind(kind: DeclaredKind, { isDurable }: { readonly isDurable: boolean }): void {
  if (isDurable) durableKindNames.add(kind.name);
  if (isDurable || !durableKindNames.has(kind.name)) byName.set(kind.name, kind);
}

export function declaredKind(name: string): DeclaredKind | undefined {
  return byName.get(name);
}

/** Returns the declared name of which an undeclared one is probably a misspelling. `order-v2` is none of `order-v1`. */
export function kindMeantBy(name: string): string | undefined {
  if (byName.has(name)) return undefined;
  return [...byName.keys()].find((known) => isNearly(name, known) && withoutDigits(name) !== withoutDigits(known));
}

function withoutDigits(name: string): string {
  return name.replaceAll(/\d/g, "");
}
