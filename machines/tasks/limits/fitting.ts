/** Whether a worker has what a task needs. */

export type LabelValue = string | number | boolean;

/** What a worker has: a value by label. */
export type Capabilities = Readonly<Record<string, LabelValue>>;

export interface NeedRange {
  readonly min?: number;
  readonly max?: number;
  /** Also met by workers that have no such label. */
  readonly not?: LabelValue;
}

/** This value, one of these, or one within limits. */
export type Need = LabelValue | readonly LabelValue[] | NeedRange;

export type Needs = Readonly<Record<string, Need>>;

/** The capability of a worker that takes only tasks which need exactly its `site`. */
export const SITE_ONLY = "ft.siteOnly";

/** The first label that keeps a worker from what is needed; null for none. */
export function missingLabel(capabilities: Capabilities, needs: Needs): string | null {
  for (const label in needs) if (!meets(capabilities[label], needs[label])) return label;
  return capabilities[SITE_ONLY] === true && needs["site"] !== capabilities["site"] ? "site" : null;
}

/** How many of the preferred capabilities it has. */
export function countMet(capabilities: Capabilities, prefers: Needs): number {
  let met = 0;
  for (const label in prefers) met += Number(meets(capabilities[label], prefers[label]));
  return met;
}

function meets(value: LabelValue | undefined, need: Need | undefined): boolean {
  if (typeof need !== "object") return value === need;
  if (isList(need)) return value !== undefined && need.includes(value);
  const { min, max, not } = need;
  if (not !== undefined && value === not) return false;
  if (min === undefined && max === undefined) return true;
  return typeof value === "number" && value >= (min ?? -Infinity) && value <= (max ?? Infinity);
}

function isList(need: object): need is readonly LabelValue[] {
  return Array.isArray(need);
}

/** The first label of which exactly one value will do: workers and tasks are looked up by it. */
export function exactNeed(needs: Needs): string | null {
  for (const label in needs) {
    const need = needs[label];
    if (need !== undefined && typeof need !== "object") return exactLabel(label, need);
  }
  return null;
}

export function exactLabel(label: string, value: LabelValue): string {
  return `${label}=${JSON.stringify(value)}`;
}

/** For people: `memory >= 8`. */
export function describeNeed(label: string, need: Need): string {
  if (typeof need !== "object") return need === true ? label : `${label} = ${String(need)}`;
  if (isList(need)) return `${label} = ${need.join(" or ")}`;
  const parts = [
    ...(need.min === undefined ? [] : [`${label} >= ${need.min}`]),
    ...(need.max === undefined ? [] : [`${label} <= ${need.max}`]),
    ...(need.not === undefined ? [] : [`${label} not ${String(need.not)}`]),
  ];
  return parts.join(" and ");
}
