/**
 * A replica's side of the application's settings. It gives the root this replica's values and schedules, again under
 * each new lease, and applies the retention of runs and actors that the root announces.
 *
 * A root that `startApp` has not created records nothing. The replica then uses its own values, and joins when a later
 * root asks.
 */
import type { ListingMode } from "../../../machines/schedules/requests.js";
import {
  type AppliedSettings,
  type Declarations,
  type Joined,
  type ReplicaClaim,
  SETTINGS,
  type SettingsAnswer,
  type SettingsNotice,
  type SettingsRequest,
  type SettingValues,
} from "../../../machines/settings/requests.js";
import { saysServiceUnknown } from "../../../machines/state/legacy-wording.js";
import type { ActorKind } from "../../actors/kind/actor-kind.js";
import { unlessAborted, whenAborted } from "../../base/async/abort.js";
import { sleep } from "../../base/async/sleep.js";
import { codeOf, propertyOf, textOf } from "../../base/mishaps.js";
import type { Node } from "../../tree/node/node.js";
import { answerOf } from "../../coordination/client/answers.js";
import { clientOf, type ServiceClient } from "../../coordination/client/client.js";
import { recordsSettings } from "../../coordination/client/job-health.js";
import type { UsedLease } from "../../coordination/client/used-lease.js";
import type { RootLimits, SettingsSource } from "../../root/root-settings.js";
import { propose } from "../../schedules/schedules-host.js";
import type { Declaration } from "../../schedules/schedules.js";
import type { Retention } from "../../workflows/state/state-manager.js";
import { REPLICAS, type ResolvedAppOptions } from "../options/options.js";
import {
  addedDeclarations,
  describeRootOptions,
  givenDeclarations,
  givenValues,
  kindRetentionOf,
  rootLimitsOf,
  runRetentionOf,
} from "./setting-values.js";
import { SettingsLog } from "./settings-log.js";

const RETRY_MS = 1_000;
/** A replica that lists schedules may only be restarting, or stopping just before this one. */
const RELIST_MS = 5_000;

export class ReplicaSettings implements SettingsSource {
  readonly path: string;
  readonly pool: string;
  readonly isShared: boolean;
  /** Copies of the kinds that this replica hosts, whose retention follows the application's. */
  readonly kinds: readonly ActorKind[];
  readonly #options: ResolvedAppOptions;
  readonly #client: ServiceClient;
  readonly #log: SettingsLog;
  readonly #given: SettingValues;
  /** The schedules that this replica has declared, and how each is listed the next time. */
  readonly #listed = new Map<Declaration, ListingMode>();
  readonly #ended = new AbortController();
  #declarations: Declarations;
  #applied: AppliedSettings;
  #onRunRetention: (retention: Retention | undefined) => void = () => {};
  #firstJoinMs: number | null = null;
  #startedAtMs: number | null = null;
  /** Resolves with the lease under which this replica has joined, or with null if the root records no settings. */
  #joining: Promise<UsedLease | null> = Promise.resolve(null);
  /** Aborts when the latest join no longer counts. */
  #outdated = new AbortController();
  /** Stops the renewal of the lease of the latest join. */
  #release = (): void => {};

  constructor(node: Node, options: ResolvedAppOptions, isShared: boolean) {
    this.path = options.path;
    this.pool = `${options.name}.${REPLICAS}`;
    this.isShared = isShared;
    this.kinds = (options.actors ?? []).map((kind) => ({ ...kind, settings: copyOf(kind.settings) }));
    this.#options = options;
    this.#client = clientOf(node);
    this.#log = new SettingsLog(node, options);
    this.#given = givenValues(options);
    this.#declarations = givenDeclarations(options);
    this.#applied = { revision: 0, values: this.#given, isIncomplete: false };
    this.#client.listen(SETTINGS, (notice) => this.#receive(notice as SettingsNotice));
    void node.ended.then(() => this.#ended.abort());
  }

  claim(): ReplicaClaim {
    const { clock, canBeRoot } = this.#options;
    const rootOptions = canBeRoot ? describeRootOptions(this.#options) : null;
    const ageMs = this.#firstJoinMs === null ? 0 : Math.round(clock.now() - this.#firstJoinMs);
    const declarations = this.#declarations;
    return { values: this.#given, declarations, rootOptions, startedAtMs: this.#startedAtMs, ageMs };
  }

  limitsOf(values: SettingValues): RootLimits {
    return rootLimitsOf(values, this.#options);
  }

  /** Resolves when the application's settings are known. The replica stays joined until its node ends. */
  async join(signal: AbortSignal): Promise<void> {
    this.#joining = this.#join();
    await unlessAborted(this.#joining, signal);
    void this.#stayJoined();
  }

  /** Calls the listener now, and after each change of the settings. */
  onRunRetention(listener: (retention: Retention | undefined) => void): void {
    this.#onRunRetention = listener;
    listener(runRetentionOf(this.#applied));
  }

  /** Declares one schedule of the option `schedules`. @throws RequestRefusedError */
  async declare(declaration: Declaration, signal: AbortSignal): Promise<void> {
    for (;;) {
      const joining = this.#joining;
      const lease = await unlessAborted(joining, signal);
      const isListed = lease !== null && (await unlessAborted(this.#tryToList(lease, declaration), signal));
      if (!isListed) await propose(this.#client, declaration, signal);
      this.#listed.set(declaration, isListed ? "follow" : "adopt");
      // A join that began meanwhile has not sent this schedule.
      if (joining === this.#joining) return;
    }
  }

  /** Publishes the declarations of handlers that are given to `work`. */
  async publish(handlers: Readonly<Record<string, object>>): Promise<void> {
    const added = addedDeclarations(handlers, this.#declarations, this.#applied.declarations);
    if (Object.keys(added).length === 0) return;
    this.#declarations = { ...this.#declarations, ...added };
    // After a failed join or a lost lease, the next join has the new declarations.
    const lease = await this.#joining.catch(() => null);
    if (lease === null) return;
    try {
      await request(lease, { type: "settings.join", claim: this.claim() });
    } catch (error) {
      if (codeOf(error) !== "LEASE_LOST") throw error;
    }
  }

  /** Logs the disagreements that this replica has found at its start. */
  async report(signal: AbortSignal): Promise<void> {
    if ((await unlessAborted(this.#joining, signal)) !== null) await unlessAborted(this.#log.report(), signal);
  }

  async #tryToList(lease: UsedLease, declaration: Declaration): Promise<boolean> {
    try {
      return (await request(lease, { ...declaration, type: "settings.list", mode: "start" })) !== null;
    } catch (error) {
      if (codeOf(error) !== "LEASE_LOST") throw error;
      return false;
    }
  }

  async #stayJoined(): Promise<void> {
    const { signal } = this.#ended;
    while (!signal.aborted) {
      try {
        await this.#joining;
        await new Promise<void>((resolve) => whenAborted(this.#outdated.signal, resolve));
      } catch (error) {
        if (codeOf(error) === "NODE_ENDED") return;
        this.#log.delayed(error);
        await sleep(this.#options.clock, RETRY_MS, signal);
      }
      this.#joining = this.#join();
      this.#reportKeptAfter(this.#joining).catch(() => {});
    }
  }

  /** A replica without a lease was not told when another one left a setting behind. */
  async #reportKeptAfter(joining: Promise<UsedLease | null>): Promise<void> {
    if ((await joining) !== null) await this.#log.reportKept();
  }

  #join(): Promise<UsedLease | null> {
    return this.#client.underAnyLease((lease) => this.#joinUnder(lease));
  }

  async #joinUnder(lease: UsedLease): Promise<UsedLease | null> {
    this.#keep(lease);
    const isRecorded = await recordsSettings(this.#client.node);
    const claim = this.claim();
    this.#firstJoinMs ??= this.#options.clock.now();
    if (!isRecorded) return null;
    const joined = (await request(lease, { type: "settings.join", claim })) as Joined | null;
    if (joined === null) return null;
    this.#startedAtMs = joined.startedAtMs;
    this.#apply(joined.applied);
    // A renewal gives the lease the length that this join may have set.
    if (lease.leaseMs < (this.limitsOf(joined.applied.values).services.leaseMs ?? 0)) await lease.fetchNotices();
    await Promise.all(Array.from(this.#listed, ([declaration, mode]) => this.#listAgain(lease, declaration, mode)));
    return lease;
  }

  async #listAgain(lease: UsedLease, declaration: Declaration, mode: ListingMode): Promise<void> {
    const answer = await request(lease, { ...declaration, type: "settings.list", mode });
    if (answer !== null) this.#listed.set(declaration, "follow");
  }

  /** The lease is the root's sign that this replica runs, so it is renewed although it may hold nothing. */
  #keep(lease: UsedLease): void {
    const outdated = new AbortController();
    const release = lease.keep();
    const forget = whenAborted(lease.signal, () => outdated.abort());
    this.#release();
    this.#outdated = outdated;
    this.#release = () => {
      forget();
      release();
    };
  }

  #receive(notice: SettingsNotice): void {
    if (notice.type === "settings.wanted") this.#outdated.abort();
    else if (notice.type === "settings.applied") this.#apply(notice.applied);
    else if (notice.type === "settings.kept") void this.#log.reportKept();
    else if (notice.type === "settings.scheduleKept") void this.#reportKeptSchedules();
  }

  async #reportKeptSchedules(): Promise<void> {
    const { signal } = this.#ended;
    await sleep(this.#options.clock, RELIST_MS, signal);
    if (!signal.aborted) await this.#log.reportKeptSchedules();
  }

  #apply(applied: AppliedSettings): void {
    if (applied.revision <= this.#applied.revision) return;
    this.#log.changed(this.#applied.values, applied.values);
    this.#applied = applied;
    for (const kind of this.kinds) {
      const { history, ...retention } = kindRetentionOf(kind, applied);
      // Open shards hold both objects, and read them at each use.
      Object.assign(kind.settings, retention);
      Object.assign(kind.settings.history ?? {}, history);
    }
    this.#onRunRetention(runRetentionOf(applied));
  }
}

/** Returns null if the root records no settings. @throws LeaseLostError, RequestRefusedError */
async function request(lease: UsedLease, settingsRequest: SettingsRequest): Promise<SettingsAnswer | null> {
  try {
    return answerOf(await lease.propose({ service: SETTINGS, request: settingsRequest })) as SettingsAnswer;
  } catch (error) {
    if (propertyOf(error, "handlerCode") === "UNKNOWN_SERVICE" || saysServiceUnknown(textOf(error), SETTINGS))
      return null;
    throw error;
  }
}

function copyOf(settings: ActorKind["settings"]): ActorKind["settings"] {
  return { ...settings, ...(settings.history && { history: { ...settings.history } }) };
}
