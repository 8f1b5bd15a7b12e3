/** Orders the `version` strings of users' machines. */

/**
 * Returns a negative number if `left` is older, 0 if the versions are equal, and a positive number if it is newer.
 * Runs of digits compare as numbers, so `1.10` is newer than `1.9`. The empty string, for no version, is the oldest.
 */
export function compareVersions(left: string, right: string): number {
  if (left === right) return 0;
  const [leftParts, rightParts] = [partsOf(left), partsOf(right)];
  for (const [place, part] of leftParts.entries()) {
    const order = compareParts(part, rightParts[place] ?? "");
    if (order !== 0) return order;
  }
  return leftParts.length - rightParts.length || compareText(left, right);
}

function partsOf(version: string): readonly string[] {
  return version.match(/\d+|\D+/g) ?? [];
}

function compareParts(left: string, right: string): number {
  return /^\d/.test(left) && /^\d/.test(right) ? Number(left) - Number(right) : compareText(left, right);
}

function compareText(left: string, right: string): number {
  return left === right ? 0 : left < right ? -1 : 1;
}
