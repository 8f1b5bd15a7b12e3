/** Negotiation of resources, and locks on files: one queue for both, so that a deadlock across them is found. */
import type { Attempt, Desk } from "./desk.js";
import { type Demand, Holdings, type Share } from "./holdings.js";
import { refuse } from "./refusals.js";
import type { Amounts, FieldsOf, Granted, Refused, Wanted } from "./requests.js";

/** More than there can be readers. */
const WHOLE_FILE = 2 ** 30;

/** In the order in which they came. */
export function demandsOf(desk: Desk): readonly Demand[] {
  return desk.values("demands");
}

/** The tokens of attempts that wait for a resource or a file. */
export function waitingAttempts(desk: Desk): ReadonlySet<number> {
  return new Set(demandsOf(desk).flatMap(({ token, granted }) => (granted === null ? [token] : [])));
}

export function demand(
  desk: Desk,
  attempt: Attempt,
  { id, wanted }: FieldsOf<"attempt.demand">,
): Granted | null | Refused {
  const mayWait = "file" in wanted || desk.settings(attempt.group).protocols.includes("negotiation");
  const shares = sharesOf(desk, attempt, mayWait ? wanted : { ...wanted, atLeast: {} });
  const refused = refuseShares(desk, attempt, shares);
  if (refused !== null) return refused;
  const fresh: Demand = { token: attempt.token, id, shares, sinceMs: desk.facts.nowMs, granted: null };
  desk.set("demands", keyOf(fresh), fresh);
  changed(desk, attempt);
  grantWaiting(desk, fresh);
  const { granted } = desk.get("demands", keyOf(fresh)) as Demand;
  if (granted !== null) return granted;
  if (!mayWait)
    return refuse(
      "RESOURCE_BUSY",
      `${describeShares(shares)} is not free, and the group's protocols lack "negotiation"`,
    );
  desk.note(attempt, "resource.queued", describeShares(shares));
  return null;
}

function sharesOf(desk: Desk, { group, supply }: Attempt, wanted: Wanted): readonly Share[] {
  if ("file" in wanted) {
    const { file: name, mode } = wanted;
    const amount = mode === "write" ? WHOLE_FILE : 1;
    return [{ key: `file ${name}`, name, capacity: WHOLE_FILE, wanted: amount, least: amount, mode }];
  }
  return Object.entries(wanted.amounts).map(([name, amount]) => {
    const ofGroup = amountOf(desk.settings(group).resources, name);
    const source = supply.own !== undefined && Object.hasOwn(supply.own.amounts, name) ? supply.own : supply;
    const key = ofGroup === undefined ? `supply ${source.name}\n${name}` : `group ${group} ${name}`;
    const capacity = ofGroup ?? amountOf(source.amounts, name) ?? 0;
    return { key, name, capacity, wanted: amount, least: amountOf(wanted.atLeast, name) ?? amount, mode: null };
  });
}

function amountOf(amounts: Amounts, name: string): number | undefined {
  return Object.hasOwn(amounts, name) ? amounts[name] : undefined;
}

function refuseShares(desk: Desk, { group, supply }: Attempt, shares: readonly Share[]): Refused | null {
  const over = shares.find(({ least, capacity }) => least > capacity);
  if (over?.capacity === 0) {
    const names = Object.keys({ ...supply.amounts, ...supply.own?.amounts, ...desk.settings(group).resources }).join(
      ", ",
    );
    return refuse(
      "UNKNOWN_RESOURCE",
      `neither the group nor the worker has a resource ${over.name}; they have ${names}`,
    );
  }
  if (over !== undefined) {
    const offer = Object.fromEntries(shares.map(({ name, wanted, capacity }) => [name, Math.min(wanted, capacity)]));
    const message = `${over.least} ${over.name} are needed, and there are ${over.capacity} in all; ask for less, or give atLeast`;
    return refuse("OVER_CAPACITY", message, { offer });
  }
  const { grantsMax } = desk.limits;
  if (desk.size("demands") < grantsMax) return null;
  return refuse(
    "TOO_MANY_GRANTS",
    `${grantsMax} locks and grants are held or waited for; release some, or raise workstreams.grantsMax`,
  );
}

/** Gives back one demand of the attempt, or all, whether granted or not. */
export function release(desk: Desk, attempt: Attempt, id: number | "all"): void {
  for (const each of demandsOf(desk)) {
    if (each.token !== attempt.token || (id !== "all" && each.id !== id)) continue;
    desk.delete("demands", keyOf(each));
    if (id !== "all") desk.note(attempt, "resource.released", describeShares(each.shares, each.granted));
    if (id !== "all" && each.granted === null) {
      desk.isWaitGivenUp = true;
      desk.changeAttempt(attempt, { isRetrying: true });
    }
    changed(desk, attempt);
  }
}

/**
 * First come, first served. Whoever holds something already may pass: behind somebody who waits for just that, it would wait for ever.
 * The demand that is `answered` needs no notice.
 */
export function grantWaiting(desk: Desk, answered: Demand | null = null): void {
  const demands = demandsOf(desk);
  const holdings = new Holdings(demands);
  const reserved = new Set<string>();
  for (const each of demands.filter(({ granted }) => granted === null)) {
    const lacking = holdings.lacking(each); // WG3
    const isBehind = !holdings.holds(each.token) && each.shares.some(({ key }) => reserved.has(key));
    if (lacking.length > 0 || isBehind) {
      for (const { key } of each.shares) reserved.add(key);
      continue;
    }
    if (desk.putsOff("grants")) return;
    const attempt = desk.attempt(each.token) as Attempt;
    const granted = grant(desk, attempt, each, holdings);
    if (each !== answered) desk.inform(attempt, { type: "attempt.granted", id: each.id, granted });
  }
}

function grant(desk: Desk, attempt: Attempt, waiting: Demand, holdings: Holdings): Granted {
  const { shares, token } = waiting;
  const amounts = Object.fromEntries(
    shares.map((share) => [share.name, Math.min(share.wanted, holdings.free(token, share))]),
  );
  const granted = { amounts, token: desk.facts.token() };
  const held = { ...waiting, granted, sinceMs: desk.facts.nowMs };
  desk.set("demands", keyOf(held), held);
  holdings.add(held);
  if (attempt.isRetrying === true) desk.changeAttempt(attempt, { isRetrying: false });
  const isFull = shares.every(({ name, wanted }) => amounts[name] === wanted);
  desk.note(attempt, isFull ? "resource.granted" : "resource.offered", describeShares(shares, granted));
  changed(desk, attempt);
  return granted;
}

function changed(desk: Desk, { group }: Attempt): void {
  desk.haveDemandsChanged = true;
  desk.touched.add(group);
}

function keyOf({ token, id }: Demand): string {
  return `${token} ${id}`;
}

export function describeShares(shares: readonly Share[], granted: Granted | null = null): string {
  const describe = ({ name, wanted, mode }: Share): string =>
    mode === null ? `${granted?.amounts[name] ?? wanted} ${name}` : `a ${mode} lock on ${name}`;
  return shares.map(describe).join(" and ");
}
