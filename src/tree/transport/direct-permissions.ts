/**
 * The subjects of direct routes, for `natsPermissions` and `clientPermissions`. A direct call carries its caller's path at the
 * end of its subject, so a user that may publish only under its own path cannot pose as another caller.
 */
import { InvalidOptionError } from "../../base/errors.js";
import { isPath, pathBelow } from "../protocol/path.js";
import {
  directAnswerSubject,
  directCallSubject,
  groupToken,
  membersSubject,
  type Names,
  SELF_ID,
} from "../protocol/subjects.js";

export interface Subjects {
  readonly publish: readonly string[];
  readonly subscribe: readonly string[];
}

/** The nodes of one NATS user. */
export interface UserNodes {
  readonly path: string;
  readonly members: boolean;
  readonly subtree: boolean;
  readonly pools: readonly string[];
}

const ANY_MEMBER = { id: "*", boot: "*" };
/** Matches every group, because a group takes two tokens of a subject. */
const ANY_GROUP = "*.*";

/** The subjects on which `callers`, which are paths or patterns, call the targets of the option `directTo`. */
export function directCallerSubjects(names: Names, callers: readonly string[], directTo: unknown): Subjects {
  const groups = targetsOf("directTo", directTo ?? [], { allowsAny: true });
  const pairs = groups.flatMap((group) => callers.map((caller) => ({ group, caller })));
  // A pattern that ends in `>` already covers the member's id.
  const answers = pairs.map(({ group, caller }) => directAnswerSubject(names, group, caller, "*").replace(">.*", ">"));
  return {
    publish: pairs.map(({ group, caller }) => directCallSubject(names, group, ANY_MEMBER, caller)),
    subscribe: [...answers, ...groups.map((group) => membersSubject(names, group))],
  };
}

/** The subjects on which a user's nodes take direct calls, by the option `direct`. */
export function directTargetSubjects(names: Names, nodes: UserNodes, direct: unknown): Subjects {
  if (direct === undefined || direct === false) return { publish: [], subscribe: [] };
  const { path, members, pools } = nodes;
  const below = direct === true ? [] : pathsBelow(nodes, direct);
  const own = members ? [path, `${path}.*`] : [path];
  // A wildcard cannot stand for a generated id inside a group's first token, so members' own pools get no subjects.
  const listed = members ? [] : [...pools.map((id) => `${path}.${id}`), ...below];
  const served = [
    ...own.map((group) => ({ group, id: members && group === path ? "*" : SELF_ID })),
    ...below.map((group) => ({ group, id: "*" })),
  ];
  return {
    publish: [
      ...served.map(({ group }) => `${names.namespace}.${names.tree}.from.${groupToken(group)}.>`),
      ...listed.map((pool) => membersSubject(names, pool)),
    ],
    subscribe: served.map(({ group, id }) => directCallSubject(names, group, { id, boot: "*" }, ">")),
  };
}

function pathsBelow({ path, members, subtree }: UserNodes, direct: unknown): readonly string[] {
  const groups = targetsOf("direct", direct, { allowsAny: false });
  if (!subtree || members)
    throw new InvalidOptionError("direct", direct, "true or false, unless subtree is true and members is not");
  const outside = groups.find((group) => !pathBelow(path, group));
  if (outside !== undefined) throw new InvalidOptionError("direct", outside, `a path below ${path}`);
  return groups;
}

function targetsOf(option: string, given: unknown, { allowsAny }: { readonly allowsAny: boolean }): readonly string[] {
  const rule = `paths such as "shop.orders" or "shop.hosts.*"${allowsAny ? ', or "*"' : ""}`;
  if (!Array.isArray(given))
    throw new InvalidOptionError(option, given, `${allowsAny ? "" : "true, false or "}an array of ${rule}`);
  return given.map((target: unknown) => {
    if (allowsAny && target === "*") return ANY_GROUP;
    if (typeof target === "string" && isPath(target.replace(/\.\*$/, ""))) return target;
    throw new InvalidOptionError(option, target, rule);
  });
}
