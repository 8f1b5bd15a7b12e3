/**
 * Who may reach what, as the manual says it in `concepts/security.md`. Nothing here runs the library: `isAllowed` derives
 * each cell from the data below, and `stage.ts` then tries it. Change this file only together with that page.
 *
 * The senders of a replica run in `HOME`. The actors and the room's member run in `OTHER`, or in `HOME` if it is alone.
 */
export const ROOT = "shop";
export const HOME = "shop.replicas.home";
export const OTHER = "shop.replicas.other";
export const DESK = `${HOME}.desk`;
export const SITE = "shop.site";
const POOL = "shop.replicas";
const CLIENT = "shop._clients.admin.1";

/** What a sender can do: run code with an endpoint, run a machine's actions, or use the application's object. */
type Ability = "code" | "actions" | "app";

export const SENDERS = {
  client: { path: CLIENT, can: ["code"] },
  "plain node": { path: "shop.plain", can: ["code"] },
  site: { path: SITE, can: ["code", "actions"] },
  "site's child": { path: `${SITE}.till`, can: ["code", "actions"] },
  replica: { path: HOME, can: ["code", "app"] },
  "live actor": { path: HOME, can: ["code", "actions"] },
  "durable actor": { path: HOME, can: ["code", "actions"] },
  "replica's child": { path: DESK, can: ["code", "actions"] },
  "replica's grandchild": { path: `${DESK}.clerk`, can: ["code", "actions"] },
} satisfies Record<string, { path: string; can: Ability[] }>;

interface Way {
  readonly needs: Ability;
  /** A `request` goes up to the root, and an `actor`, also as the member of a room, is reached at its replica. */
  readonly to: "node" | "request" | "actor";
  /** A grant of `confine` can allow it. */
  readonly isGrantable?: true;
  /** The ancestors that make it as their own call for a descendant. The site is one because it has broadcast. */
  readonly madeBy?: readonly string[];
  /** No rule applies between two replicas. */
  readonly isFreeAmongReplicas?: true;
}

export const WAYS = {
  call: { needs: "code", to: "node", isGrantable: true },
  "machineAt.send": { needs: "code", to: "node", isGrantable: true },
  "machineAt.get": { needs: "code", to: "node" },
  sendToNode: { needs: "actions", to: "node", isGrantable: true },
  request: { needs: "code", to: "request", isGrantable: true },
  "store.put": { needs: "code", to: "request", isGrantable: true },
  "actors.send": { needs: "code", to: "actor" },
  "sendToActor, durable": { needs: "actions", to: "actor", madeBy: [HOME] },
  "sendToActor, live": { needs: "actions", to: "actor", madeBy: [HOME] },
  callLive: { needs: "actions", to: "actor", madeBy: [HOME, SITE] },
  sendToRoom: { needs: "actions", to: "actor", madeBy: [HOME, SITE], isFreeAmongReplicas: true },
  "live.send": { needs: "app", to: "actor" },
  "live.watch": { needs: "app", to: "actor", isFreeAmongReplicas: true },
  "live.count": { needs: "app", to: "actor", isFreeAmongReplicas: true },
  "room.broadcast": { needs: "app", to: "actor", isFreeAmongReplicas: true },
  "room.members": { needs: "app", to: "actor", isFreeAmongReplicas: true },
} satisfies Record<string, Way>;

const isReplica = (path: string | null): boolean => path === HOME || path === OTHER;

/** `admits` stands for an `authorize`, and `grant` for a `confine` that gives each child that grant. */
export const RULES = {
  "authorize admits no caller": { admits: () => false },
  "authorize admits only replicas": { admits: isReplica },
  "authorize admits all but replicas": { admits: (caller) => !isReplica(caller) },
  "confine grants nothing": { grant: {} },
  "confine grants all that it can": { grant: { calls: ["*"], requests: ["*"], owns: ["*"] } },
} satisfies Record<string, Rule>;

export interface Rule {
  readonly admits?: (caller: string | null) => boolean;
  readonly grant?: object;
}

export interface Setting {
  readonly replicas: 1 | 2;
  /** The node that has the rule, or null in a tree without rules. */
  readonly place: string | null;
  readonly rule: keyof typeof RULES;
  /** The further options of that node. `authorizeCacheMs` opens direct routes, and must change no cell. */
  readonly options: { readonly authorizeCacheMs?: number };
}

export interface Cell {
  readonly name: string;
  readonly sender: keyof typeof SENDERS;
  readonly way: keyof typeof WAYS;
  readonly target: string;
}

const keysOf = <Table extends object>(table: Table) => Object.keys(table) as (keyof Table)[];

export const SETTINGS: readonly Setting[] = ([1, 2] as const).flatMap((replicas) => {
  const places = [ROOT, HOME, DESK, SITE, ...(replicas === 2 ? [OTHER] : [])];
  const ruled = places.flatMap((place) =>
    keysOf(RULES).flatMap((rule) => optionsAt(place, rule).map((options) => ({ replicas, place, rule, options }))),
  );
  return [{ replicas, place: null, rule: "confine grants nothing", options: {} }, ...ruled];
});

function optionsAt(place: string, rule: Setting["rule"]): Setting["options"][] {
  return place === ROOT && "admits" in RULES[rule] ? [{}, { authorizeCacheMs: 60_000 }] : [{}];
}

export function nameOf({ replicas, place, rule, options }: Setting): string {
  const rules = place === null ? "no rule" : [`at ${place}, ${rule}`, ...Object.keys(options)].join(", with ");
  return `${replicas === 1 ? "one replica" : "two replicas"}: ${rules}`;
}

export const hostOf = ({ replicas }: Setting): string => (replicas === 1 ? HOME : OTHER);

export function cellsOf(setting: Setting): readonly Cell[] {
  const host = hostOf(setting);
  const nodes = [`${host}.inbox`, `${DESK}.inbox`, `${SITE}.inbox`];
  const targets = { node: nodes, request: [ROOT], actor: [host] };
  return keysOf(SENDERS).flatMap((sender) =>
    keysOf(WAYS)
      .filter((way) => (SENDERS[sender].can as Ability[]).includes(WAYS[way].needs))
      .flatMap((way) =>
        targets[WAYS[way].to].map((target) => ({ name: `${sender}: ${way} to ${target}`, sender, way, target })),
      ),
  );
}

const isBelow = (path: string, ancestor: string): boolean => path.startsWith(`${ancestor}.`);
const isWithin = (path: string, top: string): boolean => path === top || isBelow(path, top);
const childOn = (parent: string, path: string): string => path.split(".", parent.split(".").length + 1).join(".");

export function isAllowed(setting: Setting, cell: Cell): boolean {
  const { place } = setting;
  if (place === null) return true;
  const rule: Rule = RULES[setting.rule];
  const way: Way = WAYS[cell.way];
  const sender = SENDERS[cell.sender].path;
  const caller = way.madeBy?.find((ancestor) => isBelow(sender, ancestor)) ?? sender;

  // Both rules of a node between the sender and the caller decide, the caller included.
  const isAsked = isBelow(sender, place) && isWithin(place, caller);
  if (isAsked && rule.admits?.(sender) !== true) return false;

  return passesConfine(place, rule, way, caller, cell.target) && passesAuthorize(place, rule, way, caller, cell.target);
}

function passesConfine(place: string, { grant }: Rule, way: Way, caller: string, target: string): boolean {
  if (grant === undefined || !isBelow(caller, place)) return true;
  const child = childOn(place, caller);
  // Clients and replicas are never confined, and a child is free within its own subtree.
  if (caller === CLIENT || child === POOL || isWithin(target, child)) return true;
  return way.isGrantable === true && Object.keys(grant).length > 0;
}

function passesAuthorize(place: string, { admits }: Rule, way: Way, caller: string, target: string): boolean {
  if (admits === undefined || admits(caller)) return true;
  if (way.to === "request") return !(caller === CLIENT && place === ROOT);
  if (way.isFreeAmongReplicas === true && isReplica(caller)) return true;
  // A pool has its owner's rule.
  const guards = place === ROOT ? [ROOT, POOL] : [place];
  return !guards.some((guard) => isChecked(guard, caller, target));
}

/** A rule checks the calls that reach or pass its node, except those of the node itself and of its ancestors. */
function isChecked(guard: string, caller: string, target: string): boolean {
  if (isWithin(guard, caller)) return false;
  if (!isBelow(caller, guard)) return isWithin(target, guard);
  return !isWithin(target, childOn(guard, caller));
}
