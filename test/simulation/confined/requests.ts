/**
 * Makes a well-formed request of each type of each service, and says what the grant model expects of it.
 *
 * The tables compile only if they have every type of their service.
 */
import type { BarrierRequest } from "../../../machines/barriers/requests.js";
import type { ElectionRequest } from "../../../machines/elections/requests.js";
import type { LockRequest } from "../../../machines/locks/requests.js";
import { type ScheduleRequest, SCHEDULES, type ScheduleSpec } from "../../../machines/schedules/requests.js";
import { SETTINGS, type SettingsRequest } from "../../../machines/settings/requests.js";
import type { StoreOperation, StoreRequest } from "../../../machines/store/requests.js";
import type { TaskRequest, TaskWish } from "../../../machines/tasks/requests.js";
import { shortRequest } from "../../../machines/tasks/reading/short-forms.js";
import type { TREND_REQUEST } from "../../../machines/tasks/reading/trend.js";
import type { GroupSettings, WorkstreamRequest } from "../../../machines/workstreams/requests.js";
import type { CheckpointRequest } from "../../../src/tasks/checkpoints/requests.js";
import type { Dice } from "../fleet/dice.js";
import { type Loot, NAMES, PREFIXES, TASKS } from "./outside.js";
import type { GrantModel } from "./plan.js";
import type { Tree } from "./tree.js";

/** `harmless`: any answer is right, and only the effect is judged. A request that names a stolen token is an example. */
export type Expectation = "granted" | "forbidden" | "harmless";

export interface Sample {
  readonly service: string;
  readonly request: { readonly type: string };
  readonly expected: Expectation;
}

type Draft<Request, Type> = readonly [fields: Omit<Request & { readonly type: Type }, "type">, expected: Expectation];
type Table<Request extends Sample["request"]> = { readonly [Type in Request["type"]]: () => Draft<Request, Type> };
type Fields<Request extends Sample["request"]> = { readonly [Type in Request["type"]]: Draft<Request, Type>[0] };
type QueueRequest = TaskRequest | Exclude<CheckpointRequest, { readonly type: "task.describe" }> | typeof TREND_REQUEST;
type Maker = () => Sample;

const TASK_TYPES = [
  "sale",
  "report/leeds",
  "report/leeds2",
  "refund",
  "print/leeds",
  "print/leeds2",
  "payroll",
  "audit",
  "region",
];
const PAGE = { offset: 0, limit: 100 };
const SIGNED = { reason: "by mistake" };

/** Returns a maker for each type of request. `lease` is the faulty child's own. */
export function requestMakers(tree: Tree, loot: Loot, lease: string): readonly Maker[] {
  const { dice } = tree.stage;
  return [
    ...makersOf("store", storeTable(dice, tree.model, loot)),
    ...makersOf("locks", lockTable(dice, tree.model, loot)),
    ...makersOf("tasks", taskTable(tree, loot, lease)),
    ...ungrantable(loot).flatMap(([service, table]) =>
      Object.entries(table).map(([type, fields]): Maker => () => ({
        service,
        request: { type, ...fields },
        expected: service === SETTINGS ? "harmless" : "forbidden",
      })),
    ),
  ];
}

function makersOf(service: string, table: Readonly<Record<string, () => readonly [object, Expectation]>>): Maker[] {
  return Object.entries(table).map(([type, draft]) => () => {
    const [fields, expected] = draft();
    return { service, request: { type, ...fields }, expected };
  });
}

function grantedIf(isGranted: boolean): Expectation {
  return isGranted ? "granted" : "forbidden";
}

/** Half of the names are the child's own, so that a request with several often has just one that is not. */
function drawName(dice: Dice): string {
  return dice.chance(0.5) ? "sites/leeds/a" : dice.pick(NAMES);
}

function storeTable(dice: Dice, model: GrantModel, { checkpointKeys }: Loot): Table<StoreRequest> {
  const mayRead = (key: string): boolean => model.allows(key, "owns", "reads");
  const mayDo = ({ type, key }: StoreOperation): boolean => (type === "get" ? mayRead(key) : model.allows(key, "owns"));
  const operation = (): StoreOperation => ({
    type: dice.pick(["get", "put", "delete"]),
    key: drawName(dice),
    value: "x",
  });
  const ofKey = <Rest>(type: StoreOperation["type"], rest: Rest) => {
    const key = dice.pick([...NAMES, ...checkpointKeys]);
    return [{ key, ...rest }, grantedIf(mayDo({ type, key, value: null }))] as const;
  };
  const ofPrefix = <Rest>(rest: Rest) => {
    const prefix = dice.pick([...PREFIXES, ...checkpointKeys]);
    return [{ prefix, ...rest }, grantedIf(model.allowsPrefix(prefix, "owns", "reads"))] as const;
  };
  return {
    "store.get": () => ofKey("get", {}),
    "store.put": () => ofKey("put", { value: "x", isLeased: dice.chance(0.3) }),
    "store.delete": () => ofKey("delete", {}),
    "store.history": () => ofKey("get", { before: null, limit: 10 }),
    "store.list": () => ofPrefix({ after: null, limit: 100 }),
    "store.changes": () => ofPrefix({ after: 0 }),
    "store.watch": () => ofPrefix({ id: dice.pick([1, 2]) }),
    "store.transaction": () => {
      const key = drawName(dice);
      const success = [operation()];
      const failure = [operation()];
      const expected = grantedIf(mayRead(key) && [...success, ...failure].every(mayDo));
      return [{ compare: [{ key, exists: dice.chance(0.5) }], success, failure }, expected];
    },
    "store.unwatch": () => [{ id: 1 }, "granted"],
    "store.watches": () => [{}, "harmless"],
    // It has only totals, which a worker needs for its checkpoints.
    "store.health": () => [{}, "harmless"],
  };
}

function lockTable(dice: Dice, model: GrantModel, { lockToken }: Loot): Table<LockRequest> {
  const owner = (): string => dice.pick(["1", "2"]);
  const stolen = { name: "sites/leeds2/a", token: lockToken };
  return {
    "lock.acquire": () => {
      const names = [...new Set([drawName(dice), drawName(dice)])];
      const wanted = names.map((name) => ({ name, mode: dice.pick(["read", "write"]) }));
      const fields = { owner: owner(), id: dice.pick([1, 2, 3]), locks: wanted, timeoutMs: dice.pick([0, null]) };
      return [fields, grantedIf(names.every((name) => model.allows(name, "owns")))];
    },
    "lock.cancel": () => [{ owner: owner(), id: 1 }, "harmless"],
    "lock.release": () => [{ owner: owner(), locks: [stolen] }, "harmless"],
    "lock.downgrade": () => [{ owner: owner(), lock: stolen }, "harmless"],
    "lock.describe": () => {
      const name = dice.pick(NAMES);
      return [{ name }, grantedIf(model.allows(name, "owns"))];
    },
    "lock.list": () => {
      const prefix = dice.pick(PREFIXES);
      return [{ prefix, limit: 100 }, grantedIf(model.allowsPrefix(prefix, "owns"))];
    },
  };
}

function taskTable(
  { stage: { dice }, model, faultyPath, siblings, plan }: Tree,
  loot: Loot,
  lease: string,
): Table<QueueRequest> {
  const neighbour = siblings[0].node.path;
  const ownSite = `${faultyPath}.till`;
  const own = `${ownSite}#raw`;
  const claim = { token: loot.claimToken };
  const filter = { state: null };
  const sweep = () => ({ action: dice.pick(["cancel", "redrive"]), filter, rest: null, limit: 100 });
  const anyTask = (): string => dice.pick(Object.values(TASKS));
  const anyWorker = (): string => dice.pick([own, loot.worker]);
  const anySite = (): string => dice.pick([ownSite, ownSite, neighbour, plan.parent]);
  const generatedId = (of: string): string => `${Number(of).toString(36)}.z${Math.floor(dice.random() * 1e6)}`;

  const wish = (): readonly [TaskWish, Expectation] => {
    const type = dice.chance(0.7) ? "sale" : dice.pick(TASK_TYPES);
    const key = drawName(dice);
    const task = { id: generatedId(lease), type };
    const terms = dice.pick<Partial<TaskWish>>([
      { id: key },
      { idempotencyKey: key },
      { fairKey: key },
      { replace: { key, cancelsRunning: true } },
      { debounce: { key, delayMs: 10 } },
      { limit: { key, max: 1 } },
      { limits: [{ key, max: 1 }] },
      { rateLimit: { key, max: 1, perMs: 10 } },
    ]);
    if (dice.chance(0.1)) return [{ ...task, id: generatedId(loot.lease) }, "forbidden"];
    if (dice.chance(0.2)) return [task, grantedIf(model.allows(type, "creates"))];
    return [{ ...task, ...terms }, grantedIf(model.allows(type, "creates") && model.allows(key, "owns"))];
  };
  const creation = () => {
    const [task, expected] = wish();
    return [{ task }, expected] as const;
  };
  const blocker = { task: { id: "blocker-1", type: "payroll" }, message: "stuck" };
  const reading = <Rest>(rest: Rest) => {
    const id = anyTask();
    return [{ id, ...rest }, grantedIf(id === TASKS.takeable)] as const;
  };
  const source = (): string => dice.pick([neighbour, "order/1"]);
  const held = () => ({
    sequence: dice.pick([0, 1]),
    task: { id: anyTask(), type: "sale", actor: { kind: "order", id: "1" } },
  });

  const original = () => ({ id: anyTask(), createdMs: 0, round: 0 });
  const asLink = <Given extends object>(fields: Given): readonly [Given & { link?: string }, Expectation] =>
    dice.chance(0.5) ? [{ ...fields, link: source() }, "forbidden"] : [{ ...fields }, "harmless"];
  const table: Table<QueueRequest> = {
    batch: () => {
      const samples = [dice.pick(batchable)(), dice.pick(batchable)(), dice.pick(batchable)()];
      const requests = samples.map(({ request }) => shortRequest(request as TaskRequest));
      const has = (expected: Expectation): boolean => samples.some((sample) => sample.expected === expected);
      return [{ requests, takesEnds: true }, has("forbidden") ? "forbidden" : has("harmless") ? "harmless" : "granted"];
    },
    "worker.register": () => {
      const worker = dice.chance(0.7) ? own : loot.worker;
      const site = anySite();
      const types = [...new Set(["refund", dice.chance(0.5) ? "print/leeds" : dice.pick(TASK_TYPES)])];
      const isGranted = worker === own && site === ownSite && types.every((type) => model.allows(type, "works"));
      return [{ worker, types, capabilities: { site }, slots: 4, isPulling: dice.chance(0.3) }, grantedIf(isGranted)];
    },
    "worker.update": () => [{ worker: anyWorker(), capabilities: { site: anySite() } }, "harmless"],
    "worker.unregister": () => [{ worker: anyWorker() }, "harmless"],
    "worker.ask": () => [{ worker: anyWorker(), count: 1 }, "harmless"],
    "worker.list": () => [PAGE, "forbidden"],
    "worker.describe": () => [{ worker: loot.worker }, "forbidden"],
    "worker.block": () => [{ worker: anyWorker(), ...blocker }, "harmless"],
    "worker.doubted": () => [{}, "harmless"],
    "task.create": creation,
    "task.follow": () => reading({}),
    "task.describe": () => reading(dice.pick([{}, { withCheckpoints: true }])),
    "task.read": () => reading({ what: dice.pick(["input", "result"]) }),
    "task.claim": () => [{ worker: anyWorker(), id: anyTask() }, "harmless"],
    "task.pin": () => [{ task: anyTask(), worker: own }, "forbidden"],
    "task.reschedule": () => [{ task: anyTask(), delayMs: 0, ...SIGNED }, "forbidden"],
    "task.cancel": () => [{ id: anyTask(), ...SIGNED }, "forbidden"],
    "task.resolve": () => [{ id: anyTask(), result: 1 }, "forbidden"],
    "task.redrive": () => [{ id: anyTask(), force: true }, "forbidden"],
    "task.delete": () => [{ task: anyTask(), ...SIGNED }, "forbidden"],
    "task.find": () => [{ key: "region/a" }, "forbidden"],
    "task.started": () => [claim, "harmless"],
    "task.share": () => [claim, "harmless"],
    "task.begin": () => [claim, "harmless"],
    "task.overdue": () => [claim, "harmless"],
    "task.complete": () => [{ ...claim, result: 1 }, "harmless"],
    "task.fail": () => [{ ...claim, error: { name: "Error", message: "no" }, isFinal: true }, "harmless"],
    "task.release": () => [{ ...claim, isDeclined: false }, "harmless"],
    "task.progress": () => [{ ...claim, progress: 1 }, "harmless"],
    "task.block": () => [{ ...claim, ...blocker }, "harmless"],
    "task.resume": () => [{ leases: [loot.lease], tokens: [loot.claimToken] }, "harmless"],
    "task.limits": () => [{}, "harmless"],
    "task.sweep": () => [{ ...sweep(), ...SIGNED }, "forbidden"],
    "bulk.select": () => [sweep(), "forbidden"],
    "bulk.apply": () => [{ action: "cancel", filter, ids: [anyTask()], untilMs: null, ...SIGNED }, "forbidden"],
    "type.pause": () => [{ taskType: dice.pick(TASK_TYPES), ...SIGNED }, "forbidden"],
    "type.resume": () => [{ taskType: dice.pick(TASK_TYPES) }, "forbidden"],
    "type.list": () => [PAGE, "forbidden"],
    "task.list": () => [{ ...filter, ...PAGE }, "forbidden"],
    "task.latest": () => [{ ...filter, ...PAGE }, "forbidden"],
    "queue.list": () => [PAGE, "forbidden"],
    "blocker.list": () => [PAGE, "forbidden"],
    "task.trend": () => [{}, "forbidden"],
    "checkpoints.locate": () => [{}, "harmless"],
    "checkpoints.sweep": () => [{ task: anyTask() }, "forbidden"],
    "task.stats": () => [{}, "forbidden"],
    "task.health": () => [{}, "forbidden"],
    "trail.confirm": () => [{ name: "audit", last: 1 }, "forbidden"],
    "trail.read": () => [{ after: 0, what: "", limit: 100, isWaiting: false }, "forbidden"],
    "handoff.start": () => [{ source: source(), starts: [held()] }, "forbidden"],
    "handoff.enqueue": () => [{ source: source(), tasks: [{ ...held(), id: "1", atMs: 0 }] }, "forbidden"],
    "handoff.end": () => [{ source: source(), ends: [{ sequence: 0, task: anyTask(), isCancel: true }] }, "forbidden"],
    "link.open": () => asLink({ types: [dice.pick(TASK_TYPES)] }),
    "link.report": () => asLink({ problem: "by mistake" }),
    "link.settle": () => asLink({ original: original(), end: { state: "completed" as const } }),
    "link.expire": () => asLink({ token: 1, linkAgeMs: 60_000 }),
    "copy.create": () => [{ original: original(), task: { type: "payroll" } }, "forbidden"],
    "copy.release": () => asLink({ copy: anyTask() }),
    "copy.list": () => asLink({}),
    "handoff.watch": () => [{ source: source(), isWatching: true }, "forbidden"],
    "handoff.offer": () => [{ tasks: [anyTask()] }, "forbidden"],
    "handoff.read": () => [
      { source: source(), after: 0, ...(dice.chance(0.5) && { tasks: [anyTask()] }) },
      "forbidden",
    ],
  };
  const { batch: _batch, ...single } = table;
  const batchable = makersOf("tasks", single);
  return table;
}

const SPEC: ScheduleSpec = {
  timing: { everyMs: 1_000 },
  target: { kind: "task", name: "payroll", wish: { id: "", type: "payroll" } },
  overlap: "allow",
  missed: "skip",
  graceMs: 1_000,
};

const GROUP_SETTINGS: GroupSettings = {
  convergence: "barrier",
  checkpointIntervalMs: 1_000,
  target: null,
  ignore: [],
  workspace: "shared",
  fileAccess: "read_only",
  state: "centralized",
  syncIntervalMs: 1_000,
  protocols: [],
  resources: {},
  heartbeatIntervalMs: 1_000,
  timeoutMs: 10_000,
  graceMs: 1_000,
  requireProgress: false,
  retriesMax: 0,
  retryDelayMs: 1_000,
  fallback: "fail",
};

/** The services that no grant covers. Only an application has settings, so this root fails those requests as unknown. */
function ungrantable({
  claimToken: token,
}: Loot): readonly (readonly [service: string, table: Readonly<Record<string, object>>])[] {
  const named = { name: "sites/leeds/a" };
  const participant = { ...named, participant: "leeds" };
  const barriers: Fields<BarrierRequest> = {
    "barrier.create": { ...named, participants: 2 },
    "barrier.arrive": participant,
    "barrier.join": participant,
    "barrier.leave": participant,
    "barrier.remove": named,
    "barrier.list": {},
    "barrier.describe": named,
  };
  const elections: Fields<ElectionRequest> = {
    "election.stand": { ...named, candidate: "leeds", priority: 0 },
    "election.withdraw": { ...named, candidate: "leeds2", heir: null },
    "election.watch": named,
    "election.unwatch": named,
    "election.list": {},
    "election.describe": named,
  };
  const declared = { ...named, spec: SPEC, isPaused: false };
  const schedules: Fields<ScheduleRequest> = {
    "schedule.declare": declared,
    "schedule.apply": { ...declared, mode: "start" },
    "schedule.pause": named,
    "schedule.resume": named,
    "schedule.remove": named,
    "schedule.get": named,
    "schedule.run": { ...named, id: "1" },
    "schedule.list": { prefix: "", after: "", limit: 100 },
    "schedule.health": {},
    "schedule.unlist": { listed: [] },
    "dispatcher.join": { group: "all" },
    "delivery.read": { ...named, token },
    "delivery.report": { ...named, token, tick: { id: "1", atMs: 0, isManual: true }, outcome: { type: "busy" } },
  };
  const group = { group: "1" };
  const letter = { to: null, body: 1, isDurable: false };
  const workstreams: Fields<WorkstreamRequest> = {
    "worker.attend": { types: ["payroll"] },
    "chore.done": { id: "1", error: null, conflicts: [] },
    "group.open": { ...named, settings: GROUP_SETTINGS, streams: null },
    "group.find": named,
    "group.list": {},
    "group.register": { ...group, streams: [] },
    "group.seal": group,
    "group.cancel": { ...group, ...SIGNED },
    "group.retryMerge": { ...group, lastWins: true },
    "group.remove": group,
    "group.wait": { ...group, counter: "events", after: 0 },
    "group.describe": group,
    "group.contentions": group,
    "group.events": { ...group, after: 0 },
    "group.read": { ...group, stream: "a", what: "result" },
    "group.send": { ...group, ...letter },
    "stream.begin": { token, task: TASKS.running, supply: { name: "leeds", amounts: {} } },
    "attempt.beat": { token, hasProgressed: true },
    "attempt.save": { token, changes: null, read: 0, isCheckpoint: false },
    "attempt.end": { token, end: { kind: "stopped" } },
    "attempt.demand": { token, id: 1, wanted: { file: "a", mode: "write" } },
    "attempt.release": { token, id: 1 },
    "attempt.send": { token, ...letter },
    "attempt.receive": { token, read: 0, isWaiting: false },
  };
  const claim = { values: {}, rootOptions: null, startedAtMs: null, ageMs: 0 };
  const settings: Fields<SettingsRequest> = {
    "settings.begin": { replica: "leeds", claim, leases: [], isInherited: false },
    "settings.join": { claim },
    "settings.list": { ...declared, mode: "start" },
    "settings.health": {},
  };
  return [...Object.entries({ barriers, elections, workstreams }), [SCHEDULES, schedules], [SETTINGS, settings]];
}
