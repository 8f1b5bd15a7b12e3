/**
 * Subjects carry identity: direction and sender are tokens, so that the server's permissions keep nodes honest and a
 * wildcard observes a subtree. The payload never names its sender.
 */
import { CLIENTS_ID, isAmongClients } from "./client-path.js";
import { lastToken, parentPath } from "./path.js";

/** The first two tokens of every subject, as a `Transport` has them. */
export interface Names {
  readonly namespace: string;
  readonly tree: string;
}

/** Clients have subjects of their own, which no permission or watch for a subtree covers: `ask` upward, `reply` downward. */
function clientSubject(names: Names, way: "ask" | "reply", path: string): string {
  return `${names.namespace}.${names.tree}.${way}.${path.replace(`.${CLIENTS_ID}`, "")}`;
}

/** What the node at `path` tells its parent. */
export function upSubject(names: Names, path: string): string {
  if (isAmongClients(path)) return clientSubject(names, "ask", path);
  return `${names.namespace}.${names.tree}.up.${path}`;
}

/** What all children of `path` tell it. */
export function childrenSubject(names: Names, path: string): string {
  if (isAmongClients(path)) return clientSubject(names, "ask", `${path}.>`);
  return `${names.namespace}.${names.tree}.up.${path}.*`;
}

/** What the parent of `path` tells that node. */
export function downSubject(names: Names, path: string): string {
  if (isAmongClients(path)) return clientSubject(names, "reply", path);
  return `${names.namespace}.${names.tree}.down.${path}`;
}

/** What `path` tells all its children at once. */
export function broadcastSubject(names: Names, path: string): string {
  if (isAmongClients(path)) return clientSubject(names, "reply", path);
  return `${names.namespace}.${names.tree}.all.${path}`;
}

/** What the root at `path` tells other roots that claim it. */
export function rootSubject(names: Names, path: string): string {
  return `${names.namespace}.${names.tree}.ask.${path}`;
}

/** That the node at `path` has ended: told by itself or by its parent, heard by whoever watches it. */
export function endSubject(names: Names, path: string): string {
  return `${names.namespace}.${names.tree}.end.${path}`;
}

/**
 * Where the processes that take their own epoch at `path` learn of each other. An autonomous node uses its `end` subject,
 * which is the only one that the permissions of every node let it both publish and read.
 */
export function claimSubject(names: Names, path: string): string {
  return parentPath(path) === null ? rootSubject(names, path) : endSubject(names, path);
}

/** The member id of a node that offers operations directly under its own path, as a group of one. */
export const SELF_ID = "_self";

/**
 * The path of a direct group as two subject tokens: its parent's path with `=` for dots (a lone `=` for a root), and its id.
 * A permission can thus cover all children of one parent, whose ids may be generated.
 */
export function groupToken(group: string): string {
  const dot = group.lastIndexOf(".");
  return dot === -1 ? `=.${group}` : group.slice(0, dot).replaceAll(".", "=") + group.slice(dot);
}

/** Direct calls from `caller` to one process of a group. Pass `>` as the caller to receive those of all callers. */
export function directCallSubject(
  names: Names,
  group: string,
  member: { readonly id: string; readonly boot: string },
  caller: string,
): string {
  return `${names.namespace}.${names.tree}.to.${groupToken(group)}.${member.id}.${member.boot}.${caller}`;
}

/** A member's answers to `caller`. Pass `*` as the member to receive those of all members. */
export function directAnswerSubject(names: Names, group: string, caller: string, memberId: string): string {
  return `${names.namespace}.${names.tree}.from.${groupToken(group)}.${caller}.${memberId}`;
}

/** Where a direct pool publishes its member list. */
export function membersSubject(names: Names, pool: string): string {
  return `${names.namespace}.${names.tree}.members.${groupToken(pool)}`;
}

/** How the subjects begin on which the nodes below `path` talk with their parents, their children and their direct callers. */
export function sessionPrefixesBelow(names: Names, path: string): string[] {
  const parent = path.replaceAll(".", "=");
  const ofTree = ["up", "down", "all"].map((kind) => `${kind}.${path}.`);
  const ofGroups = ["to", "from", "members"].flatMap((kind) => [`${kind}.${parent}.`, `${kind}.${parent}=`]);
  return [...ofTree, ...ofGroups].map((prefix) => `${names.namespace}.${names.tree}.${prefix}`);
}

/** That a replica has stored work for which the others poll. Only the transport over PostgreSQL carries it. */
export function workSubject(names: Names): string {
  return `${names.namespace}.${names.tree}.work`;
}

/** Where the records of a log are written, with a token that each stream has of its own. */
export function logSubject(names: Names, log: string): string {
  return `${names.namespace}.${names.tree}.log.${log}`;
}

/** Parses the subject of a log's stream. Returns null for any other subject. */
export function logOfSubject(subject: string): (Names & { readonly log: string }) | null {
  const [namespace = "", tree = "", kind, ...rest] = subject.split(".");
  return kind === "log" && rest.length > 1 ? { namespace, tree, log: rest.slice(0, -1).join(".") } : null;
}

/** The stream that keeps a log. Stream names have no dots, so two trees can get the same name: see `assertStreamOfLog`. */
export function streamOfLog(names: Names, log: string): string {
  return `${names.namespace}-${names.tree}-log-${log.replaceAll(".", "=")}`;
}

/** What one member of Raft tells another. */
export function raftSubject(names: Names, { to, from }: { readonly to: string; readonly from: string }): string {
  return `${names.namespace}.${names.tree}.raft.${to}.${from}`;
}

/** An operator's question of this id to the members of Raft. */
export function raftOrderSubject(names: Names, id: string): string {
  return `${names.namespace}.${names.tree}.raft-order.${id}`;
}

/** Their answers to it. */
export function raftAnswerSubject(names: Names, id: string): string {
  return `${names.namespace}.${names.tree}.raft-answer.${id}`;
}

/** The child that published on a subject matched by `childrenSubject`. */
export function senderId(subject: string): string {
  return lastToken(subject);
}
