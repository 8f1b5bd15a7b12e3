/** Translates between the options of `startApp` and the named settings that the application records. */
import { FOREVER_MS } from "../../../machines/settings/lenient-limits.js";
import type { AppliedSettings, Declarations, SettingValues } from "../../../machines/settings/requests.js";
import { isSameData } from "../../../machines/state/plain-data.js";
import { type ActorKind, type ActorRetention, givenRetention, resolveRetention } from "../../actors/kind/actor-kind.js";
import { type ActorHistoryOptions, resolveHistory } from "../../actors/kind/history.js";
import type { RootLimits } from "../../root/root-settings.js";
import { defaultsOf } from "../../tasks/declared-defaults.js";
import type { Retention } from "../../workflows/state/state-manager.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { timeoutsOf } from "../options/timeouts.js";

type Entry = readonly [name: string, value: unknown];

const SERVICES = ["locks", "barriers", "elections", "store", "tasks", "workstreams", "schedules"] as const;
const LEASE = "parts.services.leaseMs";
export const RUN_RETENTION = "workflows.retention";

/** A `retention` is one setting, because leaving out one of its fields is the only way to say "for ever". */
export function givenValues(options: ResolvedAppOptions): SettingValues {
  const { parts, address, workflows, actors = [], givenFailoverMs } = options;
  const { services = {} } = parts;
  const hasBacklog = address.kind === "postgres" && services.backlog === undefined;
  const entries: readonly Entry[] = [
    ["failoverMs", givenFailoverMs],
    [LEASE, services.leaseMs],
    ...SERVICES.flatMap((service) => entriesBelow(`parts.services.${service}`, services[service])),
    ...entriesBelow("parts.backlog", hasBacklog ? parts.backlog : {}),
    [RUN_RETENTION, workflows?.retention && { ...workflows.retention }],
    ...actors.flatMap((kind) => entriesBelow(`actors.${kind.name}`, givenRetention(kind))),
  ];
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** The round trip drops the options that are undefined, which the log would store as null. */
function published(handler: object): object {
  return JSON.parse(JSON.stringify(defaultsOf(handler))) as object;
}

/** A handler without a declaration gives no defaults, and so replaces those that earlier code has published. */
export function givenDeclarations({ tasks = {} }: ResolvedAppOptions): Declarations {
  return Object.fromEntries(Object.entries(tasks).map(([type, run]) => [type, published(run)]));
}

/**
 * Returns the declarations of handlers that a running replica adds, as far as they change what it has `given`. A handler
 * without defaults only replaces those of other replicas, so that types which are named at run time leave no record.
 */
export function addedDeclarations(
  handlers: Readonly<Record<string, object>>,
  given: Declarations,
  applied: Declarations,
): Declarations {
  const all = Object.entries(handlers).map(([type, run]) => [type, published(run)] as const);
  const added = all.filter(([type, defaults]) => {
    if (isSameData(defaults, {})) return Object.hasOwn(applied, type) && !Object.hasOwn(given, type);
    return !isSameData(defaults, given[type]);
  });
  return Object.fromEntries(added);
}

/** Describes the options of the root that hold code or are fixed at its creation. Text and objects may be secret. */
export function describeRootOptions({ parts, failoverMs }: ResolvedAppOptions): Readonly<Record<string, string>> {
  const { backlog, ignoreBacklog, machines = [] } = parts.services ?? {};
  const entries: readonly Entry[] = [
    ["failoverMs (for moving actors)", failoverMs],
    ...entriesBelow("parts.root", parts.root),
    ...entriesBelow("parts.services", { backlog, ignoreBacklog }),
    ...machines.map((machine): Entry => [`parts.services.machines.${machine.name}`, machine]),
  ];
  const given = entries.filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([name, value]) => [name, isPlain(value) ? String(value) : "a value"]));
}

/** Whether this replica could apply the setting. */
export function usesSetting({ canBeRoot, workflows, actors = [] }: ResolvedAppOptions, setting: string): boolean {
  if (setting === RUN_RETENTION) return workflows !== undefined;
  return setting.startsWith("actors.") ? actors.some(({ name }) => setting.startsWith(`actors.${name}.`)) : canBeRoot;
}

export function rootLimitsOf(values: SettingValues, options: ResolvedAppOptions): RootLimits {
  const failoverMs = (values["failoverMs"] as number | undefined) ?? options.failoverMs;
  const leaseMs = (values[LEASE] as number | undefined) ?? timeoutsOf({ failoverMs }).leaseMs;
  const limits = SERVICES.map((service) => [service, valuesBelow(`parts.services.${service}`, values)] as const);
  return { services: { ...Object.fromEntries(limits), leaseMs }, backlog: valuesBelow("parts.backlog", values) };
}

/** Undefined for the default of the storage. */
export function runRetentionOf({ values, isIncomplete }: AppliedSettings): Retention | undefined {
  return (values[RUN_RETENTION] as Retention | undefined) ?? (isIncomplete ? {} : undefined);
}

/** Returns those of a kind's settings that decide when its data is deleted. */
export function kindRetentionOf(
  { name, settings }: ActorKind,
  { values, isIncomplete }: AppliedSettings,
): Pick<ActorKind["settings"], "doneMs" | "keysMs" | "deadLettersMs" | "history" | "keepsFormerHistory"> {
  const retention = resolveRetention((values[`actors.${name}.retention`] as ActorRetention | undefined) ?? {});
  const given: ActorHistoryOptions = valuesBelow(`actors.${name}.history`, values);
  if (settings.history === undefined)
    return { ...retention, keepsFormerHistory: given.keepAfterDelete ?? isIncomplete };
  const { keepMs = isIncomplete ? FOREVER_MS : resolveHistory({}).keepMs, keepAfterDelete = false } = given;
  return { ...retention, history: { ...settings.history, keepMs, keepAfterDelete } };
}

function isPlain(value: unknown): boolean {
  return typeof value === "number" || typeof value === "boolean";
}

function entriesBelow(prefix: string, options: object = {}): readonly Entry[] {
  return Object.entries(options ?? {}).map(([name, value]) => [`${prefix}.${name}`, value]);
}

function valuesBelow(prefix: string, values: SettingValues): object {
  const below = Object.entries(values).filter(([name]) => name.startsWith(`${prefix}.`));
  return Object.fromEntries(below.map(([name, value]) => [name.slice(prefix.length + 1), value]));
}
