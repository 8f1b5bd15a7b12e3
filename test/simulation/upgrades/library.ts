/**
 * Loads the build on which a program runs: this checkout's sources, or a release in `test/versions`.
 *
 * A program uses only the public API. But `startApp` takes no simulated network or storage, so `storage.ts` needs three
 * internal functions.
 */
import * as actors from "../../../src/actors.js";
import * as app from "../../../src/app.js";
import { startReplica } from "../../../src/app/start-app.js";
import * as core from "../../../src/index.js";
import { markAsOwn } from "../../../src/tree/transport/own-transports.js";
import { storeState } from "../../../src/workflows/state/store-state.js";
import { loadPackedRelease } from "../packed-release.js";

export const SOURCES = { ...core, ...actors, ...app, markAsOwn, startReplica, storeState };

export type Library = typeof SOURCES;

export function loadRelease(name: string): Promise<Library> {
  return loadPackedRelease<Library>(name, ["startReplica", "storeState"]);
}

let chosen: Promise<Library> | undefined;

/** Resolves with the release that the variable `RELEASE` names, or else with the sources. */
export function chosenLibrary(): Promise<Library> {
  const name = process.env["RELEASE"];
  return (chosen ??= name === undefined ? Promise.resolve(SOURCES) : loadRelease(name));
}
