/**
 * The wire versions. Releases with the same version run side by side, and no others do.
 *
 * A _full_ peer is a node of this package. A _plain_ child is a program in another language, which takes no parts, pings,
 * urgent calls, direct calls or `unchangedSince`.
 */

/** The version of every session between full peers. */
export const PROTOCOL_VERSION = 5;
/** The version of a session with a plain child, and of frames outside a session. */
export const PLAIN_VERSION = 1;

interface VersionRange {
  readonly versionMin: number;
  readonly versionMax: number;
}

/**
 * Returns the version of a session with a child that has announced this range, or null if it gets none. A child that knows
 * more than the plain version is a full peer, and would lose features without notice in a plain session.
 */
export function sessionVersionFor({ versionMin, versionMax }: VersionRange): number | null {
  const version = versionMax === PLAIN_VERSION ? PLAIN_VERSION : PROTOCOL_VERSION;
  return versionMin <= version && version <= versionMax ? version : null;
}
