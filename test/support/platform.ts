/** What tests need in order to run on Windows as well as on POSIX systems. */
import { sep } from "node:path";

export const IS_WINDOWS: boolean = process.platform === "win32";

/** Returns the path with `/` as its separator. */
export function withSlashes(path: string): string {
  return path.replaceAll(sep, "/");
}

/** A signal that exists on this platform, and that the test runner does not handle. */
export const SPARE_SIGNAL: "SIGBREAK" | "SIGUSR2" = IS_WINDOWS ? "SIGBREAK" : "SIGUSR2";
