/** What one check of `fractal-tree doctor` has found. */
export interface Finding {
  readonly check: string;
  /** `skip`: it could not be checked, and `cure` says how it can. */
  readonly status: "ok" | "warn" | "fail" | "skip";
  readonly found: string;
  /** What to do; absent if all is well. */
  readonly cure?: string;
}

/** A fault, and whether it is there. */
export type Rule = readonly [applies: boolean, status: "warn" | "fail", cure: string];

/** By the first rule that applies. */
export function judged(check: string, found: string, ...rules: readonly Rule[]): Finding {
  const rule = rules.find(([applies]) => applies);
  return rule === undefined ? { check, status: "ok", found } : { check, status: rule[1], found, cure: rule[2] };
}

export function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, "en", { numeric: true }) < 0;
}
