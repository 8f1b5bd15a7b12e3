/** Time zone abbreviations that the runtime accepts, but reads as another zone than many users mean. */

type Readings = readonly [actual: string, intended: string];

/** ICU's own aliases, which are no IANA names. Those with only one meaning in use, such as JST, are not listed. */
const AMBIGUOUS: ReadonlyMap<string, Readings> = new Map<string, Readings>([
  ["ACT", ["Australia/Darwin", "Australia/Sydney or America/Rio_Branco"]],
  ["ART", ["Africa/Cairo", "America/Argentina/Buenos_Aires"]],
  ["AST", ["America/Anchorage", "America/Halifax or Asia/Riyadh"]],
  ["BST", ["Asia/Dhaka", "Europe/London"]],
  ["CST", ["America/Chicago", "Asia/Shanghai or America/Havana"]],
  ["ECT", ["Europe/Paris", "America/Guayaquil"]],
  ["IST", ["Asia/Kolkata", "Europe/Dublin or Asia/Jerusalem"]],
  ["MIT", ["Pacific/Apia", "Pacific/Marquesas"]],
  ["NST", ["Pacific/Auckland", "America/St_Johns"]],
  ["PST", ["America/Los_Angeles", "Asia/Manila"]],
  ["SST", ["Pacific/Guadalcanal", "Pacific/Pago_Pago or Asia/Singapore"]],
]);

/** IANA names, and therefore valid, that have no daylight saving time, unlike most places that use the abbreviation. */
const FIXED_OFFSET: ReadonlyMap<string, Readings> = new Map<string, Readings>([
  ["EST", ["America/Panama (UTC-5 all year)", "America/New_York"]],
  ["MST", ["America/Phoenix (UTC-7 all year)", "America/Denver"]],
]);

/** Returns both readings of a misleading abbreviation, or null for any other time zone. */
export function zoneWarning(timeZone: string): string | null {
  const name = timeZone.toUpperCase();
  const readings = AMBIGUOUS.get(name) ?? FIXED_OFFSET.get(name);
  if (readings === undefined) return null;
  return `the time zone "${timeZone}" is read as ${readings[0]}, not as ${readings[1]}: write the full name`;
}
