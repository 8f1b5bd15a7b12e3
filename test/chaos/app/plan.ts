/** What a seed chooses for one chaos run of an application: the storage, the replicas and the bounds. */
import type { Pace } from "../plan.js";

export const STORAGES = ["postgres", "folder", "jetstream"] as const;
export type StorageKind = (typeof STORAGES)[number];

/** The servers of a run with `--hosts`: PostgreSQL alone, PostgreSQL with a NATS cluster, or a cluster with JetStream. */
export const SET_UPS = ["postgres", "nats", "jetstream"] as const;
export type SetUp = (typeof SET_UPS)[number];

/** A web replica has no actors, handlers, schedules or options of its own. It may still become the root. */
export type Role = "worker" | "web";

export interface AppPlan {
  readonly seed: number;
  readonly storage: StorageKind;
  /** Present if each replica and server has a host of its own. */
  readonly hosts?: SetUp;
  /** Whether the faults are those of a managed database and small pods. */
  readonly isCloud?: boolean;
  /** Whether the only faults are rolling deploys. The load then has no work that fails, hangs or outlasts a stop. */
  readonly hasOnlyDeploys?: boolean;
  /** Whether the replicas get a `pg.Pool` instead of a URL. */
  readonly hasOwnPool?: boolean;
  /** Whether the database's user acts as another role, by `SET ROLE`. */
  readonly setsRole?: boolean;
  readonly roles: readonly Role[];
  readonly failoverMs: number;
  readonly slots: number;
  readonly tasks: { readonly tasksMax: number; readonly ageingMs: number; readonly endedMs: number };
  readonly backlog: { readonly windowSize: number; readonly keysMax: number };
  /** How many tasks that are due tomorrow the load keeps in the queue. */
  readonly reminders: number;
}

/** One version of the workers' configuration. Deploys, rollbacks and restarts mix the versions. */
export interface Release {
  readonly valueBytesMax: number;
  /** The interval of the schedule. */
  readonly everyMs: number;
}

export const RELEASES: readonly Release[] = [
  { valueBytesMax: 2_000, everyMs: 2_000 },
  { valueBytesMax: 4_000, everyMs: 3_000 },
  { valueBytesMax: 8_000, everyMs: 4_000 },
];

export const DAY_MS = 86_400_000;

const FLEETS: readonly (readonly Role[])[] = [
  ["worker"],
  ["worker", "web"],
  ["web", "worker"],
  ["worker", "worker"],
  ["web", "worker", "worker"],
  ["worker", "worker", "worker"],
];
const FAILOVERS_MS: Readonly<Record<Pace, readonly number[]>> = { default: [3_000, 5_000, 10_000], fast: [3_000] };

export type Random = () => number;

export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[Math.floor(random() * items.length)] as Item;
}

export function between(random: Random, least: number, most: number): number {
  return Math.round(least + random() * (most - least));
}

export function shuffled<Item>(random: Random, items: readonly Item[]): Item[] {
  const ranked = items.map((item) => ({ item, rank: random() }));
  return ranked.toSorted((a, b) => a.rank - b.rank).map(({ item }) => item);
}

export interface PlanOptions {
  readonly seed: number;
  readonly pace: Pace;
  /** Null lets the seed choose between PostgreSQL and a folder. */
  readonly storage: StorageKind | null;
  /** Runs on test hosts. With "any", consecutive seeds take the set-ups in turn. */
  readonly hosts?: SetUp | "any" | undefined;
  /** Without it, every fifth seed on PostgreSQL has the faults of the cloud, unless `faults` names some. */
  readonly isCloud?: boolean | undefined;
  readonly hasOnlyDeploys?: boolean | undefined;
  /** Only these kinds of fault come, each at least once. */
  readonly faults?: readonly string[] | undefined;
}

export function planOf(options: PlanOptions, random: Random): AppPlan {
  const plan = planOnOneHost(options, random);
  const { seed, pace, faults } = options;
  if (options.hasOnlyDeploys === true) return forDeploys(plan, options, random);
  if (options.hosts !== undefined) {
    const hosts = options.hosts === "any" ? (SET_UPS[seed % SET_UPS.length] as SetUp) : options.hosts;
    return { ...forMeasuring(plan, pace), hosts, storage: hosts === "jetstream" ? "jetstream" : "postgres" };
  }
  // These choices draw no random number, so a seed keeps its replicas and its bounds.
  const access = { hasOwnPool: [1, 2].includes(seed % 4), setsRole: seed % 3 === 0 };
  const isCloud = options.isCloud ?? (plan.storage === "postgres" && faults === undefined && seed % 5 === 0);
  if (isCloud) return { ...forMeasuring(plan, "default"), ...access, isCloud, storage: "postgres" };
  return plan.storage === "postgres" ? { ...plan, ...access } : plan;
}

/** Whether the run measures how long its replicas wait for service. */
export function measuresWaits({ hosts, isCloud = false }: AppPlan): boolean {
  return hosts !== undefined || isCloud;
}

function forMeasuring(plan: AppPlan, pace: Pace): AppPlan {
  return {
    ...plan,
    roles: ["worker", "worker", "worker"],
    failoverMs: Math.max(...FAILOVERS_MS[pace]),
    // A full queue or a tiny window would hold back the calls that show whether a replica serves.
    tasks: { ...plan.tasks, tasksMax: 100_000 },
    backlog: { ...plan.backlog, windowSize: 1_000 },
  };
}

/** The timeouts and the bounds are wide, as by default, because a full queue rejects tasks and warns. */
function forDeploys(plan: AppPlan, { storage }: PlanOptions, random: Random): AppPlan {
  const fleets = FLEETS.filter((roles) => roles.filter((role) => role === "worker").length > 1);
  return {
    ...plan,
    hasOnlyDeploys: true,
    storage: storage ?? "postgres",
    roles: pick(random, fleets),
    failoverMs: Math.max(...FAILOVERS_MS.default),
    slots: 10,
    tasks: { ...plan.tasks, tasksMax: 100_000, endedMs: DAY_MS },
    backlog: { windowSize: 1_000, keysMax: 10_000 },
  };
}

function planOnOneHost({ seed, pace, storage: given }: PlanOptions, random: Random): AppPlan {
  const chosen = random() < 0.25 ? "folder" : "postgres";
  const storage = given ?? chosen;
  const roles = pick(random, FLEETS);
  const tasksMax = pick(random, [200, 200, 100_000]);
  return {
    seed,
    storage,
    roles: storage === "folder" ? ["worker"] : roles,
    failoverMs: pick(random, FAILOVERS_MS[pace]),
    slots: pick(random, [5, 8]),
    tasks: { tasksMax, ageingMs: pick(random, [100, 200, 600]), endedMs: pick(random, [10_000, DAY_MS, DAY_MS]) },
    backlog: { windowSize: pick(random, [2, 10, 10, 1_000]), keysMax: pick(random, [3, 100, 10_000]) },
    reminders: pick(random, [10, 60, 120, 200]),
  };
}
