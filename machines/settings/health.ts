/** Finds where running replicas disagree, and describes it for the log and for `doctor`. */
import { spokenDuration } from "../state/spoken-duration.js";
import { type ScheduleAnswer, type ScheduleSpec } from "../schedules/requests.js";
import type { LinkedFacts } from "../state/linked-machine.js";
import { textOfData } from "../state/plain-data.js";
import type { Disagreement, SettingsHealth } from "./requests.js";
import { type Listing, type RunningReplica, sendListing, type SettingsTables } from "./tables.js";

type Given = Disagreement["given"];

const DISAGREEMENTS_MAX = 20;

const RULES: Readonly<Record<Disagreement["rule"], (value: string | undefined) => string>> = {
  latestStart: (value) => `${value} applies, because its replica started last`,
  root: (value) => `${value} applies, because the root uses its own`,
  runTime: () => "none applies, because the schedule was declared or removed at run time",
};

export function healthOf(tables: SettingsTables, facts: LinkedFacts): SettingsHealth {
  const { values = {}, declarations = {}, root = "" } = tables.application ?? {};
  const replicas = tables.replicas();
  const settings = Object.entries(values).map(([setting, value]) => ({
    setting,
    value: textOfData(value),
    givenBy: replicas.filter((replica) => setting in replica.values).length,
  }));
  const all = [
    ...Object.keys(values).flatMap((setting) => ofSetting(setting, replicas)),
    ...Object.keys(declarations).flatMap((type) => ofDeclaration(type, replicas)),
    ...ofRootOptions(replicas, root),
    ...ofSchedules(tables, replicas, facts),
  ];
  return {
    settings,
    disagreementCount: all.length,
    disagreements: all.slice(0, DISAGREEMENTS_MAX),
  };
}

export function describeDisagreement({ setting, given, winner, rule }: Disagreement): string {
  const values = given.map(({ value, replica }) => `${value} in ${replica}`).join(", but ");
  const applied = given.find(({ replica }) => replica === winner)?.value;
  return `running replicas disagree on ${setting}: ${values}; ${RULES[rule](applied)}`;
}

function ofSetting(setting: string, replicas: readonly RunningReplica[]): readonly Disagreement[] {
  const givers = replicas.filter(({ values }) => setting in values);
  const given = givers.map(({ path, values }) => ({ value: textOfData(values[setting]), replica: path }));
  return disagreement(setting, given, "latestStart");
}

/** Leaves out `meta`, which may be secret. */
function ofDeclaration(type: string, replicas: readonly RunningReplica[]): readonly Disagreement[] {
  const givers = replicas.filter(({ declarations = {} }) => Object.hasOwn(declarations, type));
  const given = givers.map(({ path, declarations }) => ({
    value: textOfData({ ...declarations?.[type], meta: undefined }),
    replica: path,
  }));
  return disagreement(`tasks.${type}`, given, "latestStart");
}

function ofRootOptions(replicas: readonly RunningReplica[], root: string): readonly Disagreement[] {
  const others = replicas.filter(({ path, rootOptions }) => path !== root && rootOptions !== null);
  const own = replicas.find(({ path }) => path === root);
  if (own === undefined) return [];
  const candidates = [own, ...others];
  const names = new Set(candidates.flatMap(({ rootOptions }) => Object.keys(rootOptions ?? {})));
  return [...names].flatMap((name) => {
    const given = candidates.map(({ path, rootOptions }) => ({ value: rootOptions?.[name] ?? "none", replica: path }));
    return disagreement(name, given, "root");
  });
}

function ofSchedules(
  tables: SettingsTables,
  replicas: readonly RunningReplica[],
  facts: LinkedFacts,
): readonly Disagreement[] {
  const names = new Set(replicas.slice(1).flatMap(({ path }) => tables.scheduleNames(path)));
  return [...names].flatMap((name) => {
    const listings = distinct(tables.listings(name, replicas), ({ spec }) => textOfData(spec));
    if (listings.length < 2) return [];
    const given = listings.map(({ replica, spec }, place) => ({
      value: `version ${listings.length - place} (${describeSpec(spec)})`,
      replica: replica.path,
    }));
    const outcome = sendListing(facts, name, listings[0] as Listing, { mode: "follow", isDryRun: true });
    const isApplied = "answer" in outcome && (outcome.answer as ScheduleAnswer).type === "schedule.described";
    return disagreement(`schedules.${name}`, given, isApplied ? "latestStart" : "runTime");
  });
}

/** Leaves out the input, which may be secret. */
function describeSpec({ timing, target }: ScheduleSpec): string {
  const when = "cron" in timing ? `at "${timing.cron}" ${timing.timeZone}` : `every ${spokenDuration(timing.everyMs)}`;
  return `${target.kind} ${target.name} ${when}`;
}

/** The first of `all` is the one that `rule` prefers. Returns nothing if they are alike. */
function disagreement(setting: string, all: Given, rule: Disagreement["rule"]): readonly Disagreement[] {
  const given = distinct(all, ({ value }) => value);
  if (given.length < 2) return [];
  return [{ setting, given, winner: rule === "runTime" ? null : (given[0]?.replica ?? null), rule }];
}

/** Keeps the first item of each key. */
function distinct<Item>(items: readonly Item[], keyOf: (item: Item) => string): readonly Item[] {
  const keys = items.map(keyOf);
  return items.filter((_, place) => keys.indexOf(keys[place] as string) === place);
}
