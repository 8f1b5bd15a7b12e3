/** This release, and what it reports about a root or host that is too old to run beside it. */
import { RequestRefusedError } from "./errors.js";

/** The version in package.json, which a user's bundle may lack. */
export const RELEASE = "0.12.0";

/** Returns whether a host that names this release is older than 0.5.0. */
export function isTooOld(release: string | undefined): boolean {
  return release === undefined || release.startsWith("0.4.");
}

/** `peer` is a phrase such as "the root shop". Releases up to 0.3.0 do not send their version, so the text gives a range. */
export function tooOldMessage(peer: string): string {
  return `${peer} runs fractal-tree 0.4.0 or earlier, which this process (${RELEASE}) cannot work with; upgrade ${peer} to 0.5.0 or later first`;
}

/** The error of a service whose host is older than 0.5.0. */
export function rootTooOld(peer = "the root"): RequestRefusedError {
  return new RequestRefusedError({ code: "ROOT_TOO_OLD", message: tooOldMessage(peer) });
}
