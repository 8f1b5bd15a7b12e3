/** Decides until when calls and events wait for a child that is not there. `vacancies.ts` has the facts. */
import type { OutgoingCall } from "../../calls/call-entry.js";
import { CLIENTS_ID } from "../../protocol/client-path.js";
import type { ChildLink } from "./child-link.js";
import type { NodeCore } from "../core/core.js";
import { REJOIN_MS, SUCCESSOR_WAIT_MS, type Vacancies } from "./vacancies.js";

export interface ExpectingNode {
  readonly core: NodeCore;
  readonly isPool: boolean;
  readonly uplink: { readonly isOwned: boolean; readonly isLocal: boolean } | null;
  readonly children: {
    readonly vacancies: Vacancies | null;
    readonly calledAtMs: number;
    get(id: string): ChildLink | undefined;
  };
  readonly owned: { has(id: string): boolean; owns(id: string): boolean };
}

/** A supervised process may start before its supervisor knows that it is a successor. Its children come within this time. */
const FIRST_ANSWERS_MS = 500;
const NEVER = -Infinity;

/** For a call to a child that is absent, or has rejected it because it stops. `rest` is the target's path below that child. */
export function callWaitsUntilMs(node: ExpectingNode, call: OutgoingCall, id: string, rest: string): number {
  const { core, children } = node;
  const link = children.get(id);
  // A new member has a new id, and the alias of a singleton looks for another replica after a rejection.
  if (node.isPool && (rest !== "" || link !== undefined)) return NEVER;
  if (id === CLIENTS_ID || (link !== undefined && !mayReturn(node, link))) return NEVER;
  if (link?.isOpen === true) return Infinity;
  const leftAtMs = children.vacancies?.leftAtMs(id) ?? NEVER;
  if (leftAtMs !== NEVER) return leftAtMs + SUCCESSOR_WAIT_MS;
  if (link === undefined ? !core.options.acceptJoining : link.boot !== "") return NEVER;
  if (children.vacancies?.isSuccessor === true)
    return children.calledAtMs + (link?.listed === true ? SUCCESSOR_WAIT_MS : REJOIN_MS);
  const isOwnCall = call.content.key !== undefined;
  const isInOwnProcess = node.uplink?.isOwned === true && !node.uplink.isLocal;
  return isInOwnProcess && !isOwnCall && !node.owned.has(id) ? children.calledAtMs + FIRST_ANSWERS_MS : NEVER;
}

/** For a call that a node's own start keeps from its handlers, or from the children that its machine lists. */
export function startWaitsUntilMs({ children }: Pick<ExpectingNode, "children">): number {
  return children.vacancies?.isSuccessor === true ? children.calledAtMs + SUCCESSOR_WAIT_MS : NEVER;
}

/** Whether events wait for an id that the node does not know, as they do for a declared child. */
export function expectsJoiner({ core, children }: ExpectingNode, id: string): boolean {
  const { acceptJoining, commandTimeoutMs } = core.options;
  const leftAtMs = children.vacancies?.leftAtMs(id) ?? NEVER;
  return acceptJoining && core.now() < Math.max(leftAtMs + commandTimeoutMs, children.calledAtMs + REJOIN_MS);
}

/** False for a child that has finished, or that this node has told to stop. */
export function mayReturn({ owned }: Pick<ExpectingNode, "owned">, link: ChildLink): boolean {
  return !link.hasFinished && link.onClosed === null && (!owned.has(link.id) || owned.owns(link.id));
}
