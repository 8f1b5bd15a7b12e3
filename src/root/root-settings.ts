/**
 * Makes the root of an application use the application's settings instead of its own replica's.
 *
 * The host puts `beginRequest` into the first decision of its term, and passes the answer to `apply`, so no decision is
 * made by other settings. Later changes arrive as notices of the settings machine.
 */
import { allLeases } from "../../machines/leases/lease-tables.js";
import { lenientLimits } from "../../machines/settings/lenient-limits.js";
import type { AppliedSettings, BeginRequest, ReplicaClaim, SettingValues } from "../../machines/settings/requests.js";
import type { SettingsScope } from "../../machines/settings/tables.js";
import type { Tables } from "../../machines/state/log-machine.js";
import type { BacklogLimits } from "../../machines/tasks/backlog/contract.js";
import type { Machine } from "../coordination/host/host-decisions.js";
import type { Declaration, TaskDefaults } from "../tasks/task-definition.js";
import type { HostingOptions } from "./hosting-options.js";

/** The options of a root that the settings of an application decide. */
export interface RootLimits {
  readonly services: HostingOptions;
  readonly backlog: Partial<BacklogLimits>;
}

/** The defaults of the published declarations, by task type. */
export type DeclaredDefaults = ReadonlyMap<string, TaskDefaults>;

type Build = (limits: RootLimits, declared: DeclaredDefaults) => readonly Machine[];

/** The replica of an application that a root runs in, as far as settings are concerned. */
export interface SettingsSource extends SettingsScope {
  readonly path: string;
  /** False on a storage that only one process can use. */
  readonly isShared: boolean;
  claim(): ReplicaClaim;
  limitsOf(values: SettingValues): RootLimits;
}

export class RootSettings {
  readonly #source: SettingsSource;
  readonly #machines: readonly Machine[];
  readonly #build: Build;
  #lenient: SettingValues = {};
  #revision = 0;
  #services: HostingOptions = {};
  #declared: DeclaredDefaults = new Map();

  /** `machines` are the root's built-in machines, and `build` creates the same ones with other limits. */
  constructor(source: SettingsSource, machines: readonly Machine[], build: Build) {
    this.#source = source;
    this.#machines = machines;
    this.#build = build;
  }

  get services(): HostingOptions {
    return this.#services;
  }

  /** Undefined unless a replica has published a declaration of the task type. */
  declared(type: string): Declaration | undefined {
    const defaults = this.#declared.get(type);
    return defaults === undefined ? undefined : { name: type, defaults };
  }

  /** `tables` are those of the whole log, before the term's first decision. */
  beginRequest(tables: Tables, hasBacklog: boolean): BeginRequest {
    const { path: replica, pool, isShared } = this.#source;
    this.#lenient = lenientLimits(tables, hasBacklog);
    const leases = Array.from(isShared ? allLeases(tables) : []).flatMap(([lease, { path }]) =>
      path?.startsWith(`${pool}.`) === true ? [[lease, path] as const] : [],
    );
    const isInherited = isShared && tables.size("$versions") > 0;
    return { type: "settings.begin", replica, claim: this.#source.claim(), leases, isInherited };
  }

  /** A machine has no state of its own, so replacing its functions changes its limits and nothing else. */
  apply({ revision, values, declarations, isIncomplete }: AppliedSettings): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    const limits = this.#source.limitsOf(isIncomplete ? { ...this.#lenient, ...values } : values);
    this.#services = limits.services;
    this.#declared = new Map(Object.entries(declarations));
    for (const [place, machine] of this.#build(limits, this.#declared).entries()) {
      Object.assign(this.#machines[place] as Machine, machine);
    }
  }
}
