/**
 * A machine's functions as decisions of a log's holder: what several machines keep in one log stays apart, and their alarms
 * are kept in it, too, so that the next holder knows of them.
 */
import { RESTORING } from "../../machines/log/restored-state.js";
import {
  type AlarmChange,
  type Change,
  type Effects,
  type Facts,
  type LogMachine,
  type Notice,
  type Proposal,
  type Refusal,
  type Tables,
  viewOf,
} from "../../machines/state/log-machine.js";
import { LogTooNewError, LogUnavailableError } from "../errors.js";
import type { Decided } from "./decisions.js";

/** What a machine has decided, once that counts. */
export interface Step<Answer, Told> {
  /** Undefined where nobody asked, and for a refusal. */
  readonly answer?: Answer | undefined;
  readonly refusal?: Refusal;
  readonly notices: readonly Notice<Told>[];
  readonly alarms: readonly AlarmChange[];
}

/** Tables that no machine can have: machines' names are words. */
const VERSIONS = "$versions";
const ALARMS = "$alarms";

/** Names of tables that are remembered: many are those of a lease or a lock, and are never used again. */
const NAMES_MAX = 16_384;

const NONE: readonly never[] = [];

/** One machine in a log. */
export class MachineSteps<Request, Answer, Told> {
  readonly #machine: LogMachine<Request, Answer, Told>;
  readonly #names = new Map<string, string>();
  #latestView: { readonly of: Tables; readonly view: Tables } | null = null;

  constructor(machine: LogMachine<Request, Answer, Told>) {
    this.#machine = machine;
  }

  /**
   * The first decision: from now on the log has tables of this machine's version. Tells the alarms that are set.
   *
   * @throws LogTooNewError when a newer version has written them
   * @throws LogUnavailableError when an earlier one has, and the machine cannot read them
   */
  begin(log: string, tables: Tables, { nowMs }: Facts): Decided<readonly AlarmChange[]> {
    if (tables.size(RESTORING) > 0)
      throw new LogUnavailableError(log, "a restore into it has not finished", 'run "fractal-tree restore" again');
    const { name, version, latestVersion = version } = this.#machine;
    const present = Number(tables.get(VERSIONS, name) ?? 0);
    if (present > latestVersion) throw new LogTooNewError(log, name, present);
    if (present > 0 && present < version && this.#machine.canRead?.(this.#own(tables), present) === false) {
      const reason = `it has ${name} of version ${present}, which version ${version} cannot read`;
      throw new LogUnavailableError(log, reason, "finish its work with the earlier version, then begin a new log");
    }
    const changes = present >= version ? NONE : [{ table: VERSIONS, key: name, value: version }];
    const alarms = Array.from(tables.entries(this.#nameOf(ALARMS)), ([key, when]) => ({
      key,
      afterMs: typeof when === "number" ? when : Math.max(0, (when as { readonly atMs: number }).atMs - nowMs),
    }));
    return { changes, result: alarms };
  }

  /** Decides what a client asks for. */
  decide(tables: Tables, proposal: Proposal<Request>, facts: Facts): Decided<Step<Answer, Told>> {
    const decision = this.#machine.decide(this.#own(tables), proposal, facts);
    if ("refusal" in decision) return { result: { refusal: decision.refusal, notices: NONE, alarms: NONE } };
    return this.#carryOut(tables, decision, decision.answer);
  }

  /** A lease has ended. */
  left(tables: Tables, lease: string, facts: Facts): Decided<Step<Answer, Told>> {
    return this.#carryOut(tables, this.#machine.left(this.#own(tables), lease, facts));
  }

  /** The tree takes the client of a lease for dead. */
  doubted(tables: Tables, lease: string, facts: Facts): Decided<Step<Answer, Told>> {
    return this.#carryOut(tables, this.#machine.doubted?.(this.#own(tables), lease, facts) ?? {});
  }

  /** An alarm's time has come; nothing happens if it was taken back meanwhile. */
  rang(tables: Tables, key: string, facts: Facts): Decided<Step<Answer, Told>> {
    const table = this.#nameOf(ALARMS);
    if (tables.get(table, key) === undefined) return this.#carryOut(tables, {});
    const decided = this.#carryOut(tables, this.#machine.rang(this.#own(tables), key, facts));
    return { ...decided, changes: [{ table, key }, ...(decided.changes ?? NONE)] };
  }

  #carryOut(
    tables: Tables,
    { changes = NONE, notices = NONE, alarms = NONE, version }: Effects<Told>,
    answer?: Answer,
  ): Decided<Step<Answer, Told>> {
    const all = changes.map((change) => this.#inLog(change));
    for (const alarm of alarms) all.push(this.#alarmInLog(alarm));
    if (version !== undefined && version > Number(tables.get(VERSIONS, this.#machine.name) ?? 0))
      all.push({ table: VERSIONS, key: this.#machine.name, value: version });
    return { changes: all, maySpanRecords: this.#machine.maySpanRecords === true, result: { answer, notices, alarms } };
  }

  #inLog({ table, key, value }: Change): Change {
    return { table: this.#nameOf(table), key, value };
  }

  #alarmInLog({ key, afterMs, atMs }: AlarmChange): Change {
    return { table: this.#nameOf(ALARMS), key, value: atMs === undefined ? (afterMs ?? undefined) : { atMs } };
  }

  /** The machine's own tables, by the names that it gave them. */
  #own(tables: Tables): Tables {
    if (this.#latestView?.of !== tables) this.#latestView = { of: tables, view: this.#newView(tables) };
    return this.#latestView.view;
  }

  #newView(tables: Tables): Tables {
    return {
      get: (table, key) => tables.get(this.#nameOf(table), key),
      size: (table) => tables.size(this.#nameOf(table)),
      entries: (table) => tables.entries(this.#nameOf(table)),
      table: (name) => viewOf(tables, this.#nameOf(name)),
    };
  }

  #nameOf(table: string): string {
    if (this.#names.size > NAMES_MAX) this.#names.clear();
    let name = this.#names.get(table);
    if (name === undefined) this.#names.set(table, (name = `${this.#machine.name}.${table}`));
    return name;
  }
}
