/** The last release that speaks protocol 2. */
import type { createNode } from "../../../src/index.js";
import { loadPackedRelease } from "../packed-release.js";

export const OLD_RELEASE = await loadPackedRelease<{ readonly createNode: typeof createNode }>("fb408a5");
