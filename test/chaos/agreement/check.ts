/** What the journals of a run must show. */
import { firstImpossible, type Timed } from "../../simulation/linearizability/check.js";
import { type KeyOperation, keyModel, type LockOperation, lockModel } from "../../simulation/linearizability/models.js";
import { type AgreementRecord, type Counter, COUNTERS } from "./records.js";

/** What is there at the end. */
export interface Counts extends Readonly<Record<Counter, number>> {
  /** Transactions that have added to the table. */
  readonly rows: number;
}

export interface AgreementFacts {
  readonly violations: readonly string[];
  readonly grants: number;
  /** Additions of which a process knows, by counter. */
  readonly added: Readonly<Record<Counter, number>>;
  readonly counts: Counts;
  /** Writes of former holders that a guard has refused. */
  readonly refused: number;
  readonly terms: number;
  readonly storeCalls: number;
}

type Of<Type extends AgreementRecord["type"]> = Extract<AgreementRecord, { readonly type: Type }>;

export function checkAgreement(records: readonly AgreementRecord[], counts: Counts): AgreementFacts {
  const of = <Type extends AgreementRecord["type"]>(type: Type) =>
    records.filter((record): record is Of<Type> => record.type === type);
  const added = Object.fromEntries(
    COUNTERS.map((counter) => [counter, of("added").filter((each) => each.counter === counter).length]),
  ) as Record<Counter, number>;
  const store = storeHistory(of("called"), of("returned"));
  const violations = [
    ...of("failed").map(({ process, what }) => `${process} failed: ${what}`),
    ...COUNTERS.flatMap((counter) => checkCounter(records.filter(isAbout(counter)), counter, counts[counter])),
    ...(counts.rows === counts.sql ? [] : [`the table counts ${counts.sql}, but ${counts.rows} have added to it`]),
    ...checkHolders(of("holding"), "the lock of the roots"),
    ...orderOf(firstImpossible(keyModel, store), "the store"),
  ];
  const numbers = { grants: of("granted").length, refused: of("refused").length, terms: of("leads").length };
  return { violations, ...numbers, added, counts, storeCalls: store.length };
}

/** No process may still hold a lock after one with a later token was seen holding it. */
export function checkHolders(records: readonly Of<"holding">[], lock: string): readonly string[] {
  const firstSeen = new Map(records.toReversed().map((record) => [record.token, record]));
  return records.flatMap(({ process, token, sinceMs }) => {
    const later = [...firstSeen.values()].find((other) => other.token > token && other.atMs < sinceMs);
    return later === undefined ? [] : [`${process} and ${later.process} both held ${lock}`];
  });
}

type OfGrant = Extract<AgreementRecord, { readonly counter: Counter }>;

function isAbout(counter: Counter) {
  return (record: AgreementRecord): record is OfGrant => "counter" in record && record.counter === counter;
}

function checkCounter(records: readonly OfGrant[], counter: Counter, count: number): readonly string[] {
  const numbers = (type: "added" | "adding") =>
    records.flatMap((record) => (record.type === type ? [record as Of<"added">] : []));
  const [adding, added] = [numbers("adding"), numbers("added")];
  const refused = records.filter(({ type }) => type === "refused").length;
  const grants = records.filter(({ type }) => type === "granted");
  const tokens = new Set(grants.map(({ token }) => token));
  return [
    ...(added.length > 0 ? [] : [`nobody has added to ${counter}: the run proves nothing`]),
    ...(tokens.size === grants.length ? [] : [`${grants.length - tokens.size} tokens of ${counter} were given twice`]),
    ...(new Set(added.map((each) => each.count)).size === added.length ? [] : [`an update of ${counter} was lost`]),
    ...(count >= added.length && count <= adding.length
      ? []
      : [
          `${counter} counts ${count}; ${added.length} have added, ${adding.length} have tried, ${refused} were refused`,
        ]),
    ...orderOf(firstImpossible(lockModel, lockHistory(records)), `the lock ${counter}`),
  ];
}

function orderOf(wrong: Timed<unknown> | null, what: string): readonly string[] {
  return wrong === null ? [] : [`the history of ${what} has no order: ${JSON.stringify(wrong)}`];
}

/** Of a grant that was not given back for certain nobody knows since when it was lost. */
function lockHistory(records: readonly OfGrant[]): readonly Timed<LockOperation>[] {
  const find = (type: OfGrant["type"]) =>
    new Map(records.flatMap((record) => (record.type === type ? [[record.token, record]] : [])));
  const [releasing, released] = [find("releasing"), find("released")];
  return records.flatMap((grant): readonly Timed<LockOperation>[] => {
    if (grant.type !== "granted") return [];
    const { token, calledMs, atMs } = grant;
    const by = `${grant.process}#${token}`;
    const end = released.get(token) as Of<"released"> | undefined;
    const isCertain = end?.isCertain === true;
    const release = { type: "release", by } as const;
    return [
      { operation: { type: "acquire", by, mode: "write", token }, calledMs, returnedMs: atMs },
      isCertain
        ? { operation: release, calledMs: releasing.get(token)?.atMs ?? calledMs, returnedMs: end?.atMs ?? Infinity }
        : { operation: release, calledMs, returnedMs: Infinity },
    ];
  });
}

function storeHistory(
  called: readonly Of<"called">[],
  returned: readonly Of<"returned">[],
): readonly Timed<KeyOperation>[] {
  const ends = new Map(returned.map((record) => [`${record.process} ${record.id}`, record]));
  return called.flatMap(({ process, id, operation, atMs: calledMs }) => {
    const end = ends.get(`${process} ${id}`);
    if (end === undefined && operation.type === "get") return [];
    return [{ operation: end?.operation ?? operation, calledMs, returnedMs: end?.atMs ?? Infinity }];
  });
}
