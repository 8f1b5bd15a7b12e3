/**
 * A replica's side of the application's settings. In a rolling deploy the replicas' options differ, and if each applied
 * its own retention, one would delete what another must keep. So the root decides, and the replicas apply its decision.
 *
 * A replica's _claim_ has the values of its options and the declarations of its task handlers. To _join_ is to send the
 * claim to the root under a lease. The root answers with the settings that apply, and announces each later change.
 * `JoinLoop` repeats the join when needed, and `ListedSchedules` sends the option `schedules` after each one.
 *
 * A root that `startApp` has not created records nothing. The replica then uses its own values, and joins when a later
 * root asks.
 */
import {
  type AppliedSettings,
  type Declarations,
  type Joined,
  type ReplicaClaim,
  SETTINGS,
  type SettingsNotice,
  type SettingValues,
} from "../../../machines/settings/requests.js";
import type { ActorKind } from "../../actors/kind/actor-kind.js";
import { unlessAborted } from "../../base/async/abort.js";
import { codeOf } from "../../base/mishaps.js";
import type { Node } from "../../node-api/node.js";
import { clientOf, type ServiceClient } from "../../coordination/client/client.js";
import type { UsedLease } from "../../coordination/client/used-lease.js";
import type { HostStatus } from "../../coordination/host/host-contract.js";
import type { RootLimits, SettingsSource } from "../../root/root-settings.js";
import type { Declaration } from "../../schedules/schedules.js";
import type { Retention } from "../../workflows/state/state-manager.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { REPLICAS } from "../../tree/protocol/replica-path.js";
import type { RootCheck } from "../storage/app-storage.js";
import { JoinLoop } from "./join-loop.js";
import { ListedSchedules } from "./listed-schedules.js";
import { withoutShortRetention } from "./removed-retention.js";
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
import { request } from "./settings-request.js";

export class ReplicaSettings implements SettingsSource {
  readonly path: string;
  readonly pool: string;
  readonly isShared: boolean;
  /** Copies of the kinds that this replica hosts, whose retention follows the application's. */
  readonly kinds: readonly ActorKind[];
  readonly #options: ResolvedAppOptions;
  readonly #client: ServiceClient;
  readonly #rootCheck: RootCheck | undefined;
  readonly #log: SettingsLog;
  readonly #given: SettingValues;
  readonly #joins: JoinLoop;
  readonly #schedules: ListedSchedules;
  readonly #ended = new AbortController();
  #declarations: Declarations;
  #applied: AppliedSettings;
  #onRunRetention: (retention: Retention | undefined) => void = () => {};
  #firstJoinMs: number | null = null;
  #startedAtMs: number | null = null;

  constructor(node: Node, options: ResolvedAppOptions, isShared: boolean, rootCheck: RootCheck | undefined) {
    this.path = options.path;
    this.pool = `${options.name}.${REPLICAS}`;
    this.isShared = isShared;
    this.kinds = (options.actors ?? []).map((kind) => ({ ...kind, settings: copyOf(kind.settings) }));
    this.#options = options;
    this.#client = clientOf(node);
    this.#rootCheck = rootCheck;
    this.#log = new SettingsLog(node, options);
    this.#given = givenValues(options);
    this.#declarations = givenDeclarations(options);
    this.#applied = { revision: 0, values: this.#given, declarations: {}, isIncomplete: false };
    this.#joins = new JoinLoop({
      client: this.#client,
      clock: options.clock,
      log: this.#log,
      ended: this.#ended.signal,
      joinUnder: (lease) => this.#joinUnder(lease),
    });
    this.#schedules = new ListedSchedules(this.#client, this.#joins);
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

  remainderOf(values: SettingValues): SettingValues {
    return withoutShortRetention(values, this.#options.address.kind === "postgres");
  }

  /** Resolves when the application's settings are known. The replica stays joined until its node ends. */
  join(signal: AbortSignal): Promise<void> {
    return this.#joins.start(signal);
  }

  /** Calls the listener now, and after each change of the settings. */
  onRunRetention(listener: (retention: Retention | undefined) => void): void {
    this.#onRunRetention = listener;
    listener(runRetentionOf(this.#applied));
  }

  /** Declares one schedule of the option `schedules`. @throws RequestRefusedError */
  declare(declaration: Declaration, signal: AbortSignal): Promise<void> {
    return this.#schedules.declare(declaration, signal);
  }

  /** Publishes the declarations of handlers that are given to `work`. */
  async publish(handlers: Readonly<Record<string, object>>): Promise<void> {
    const added = addedDeclarations(handlers, this.#declarations, this.#applied.declarations);
    if (Object.keys(added).length === 0) return;
    this.#declarations = { ...this.#declarations, ...added };
    // After a failed join or a lost lease, the next join has the new declarations.
    const lease = await this.#joins.latest.catch(() => null);
    if (lease === null) return;
    try {
      await request(lease, { type: "settings.join", claim: this.claim() });
    } catch (error) {
      if (codeOf(error) !== "LEASE_LOST") throw error;
    }
  }

  /** Logs the disagreements that this replica has found at its start. */
  async report(signal: AbortSignal): Promise<void> {
    const lease = await unlessAborted(this.#joins.latest, signal);
    if (lease !== null) await unlessAborted(this.#log.report(), signal);
  }

  async #joinUnder(lease: UsedLease): Promise<UsedLease | null> {
    const askRoot = (): Promise<HostStatus> => this.#client.status({});
    const root = await (this.#rootCheck?.beforeJoin(askRoot, this.#ended.signal) ?? askRoot());
    const claim = this.claim();
    this.#firstJoinMs ??= this.#options.clock.now();
    if (root.recordsSettings !== true) return null;
    const joined = (await request(lease, { type: "settings.join", claim })) as Joined | null;
    if (joined === null) return null;
    this.#startedAtMs = joined.startedAtMs;
    this.#apply(joined.applied);
    // A renewal gives the lease the length that this join may have set.
    if (lease.leaseMs < (this.limitsOf(joined.applied.values).services.leaseMs ?? 0)) await lease.fetchNotices();
    await this.#schedules.listAgain(lease);
    return lease;
  }

  #receive(notice: SettingsNotice): void {
    if (notice.type === "settings.wanted") this.#joins.joinAgain();
    else if (notice.type === "settings.applied") this.#apply(notice.applied);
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

function copyOf(settings: ActorKind["settings"]): ActorKind["settings"] {
  return { ...settings, ...(settings.history && { history: { ...settings.history } }) };
}
