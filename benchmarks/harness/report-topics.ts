/** The content of the performance page, in its order. A benchmark without a saved result is not listed here. */
import { APPLICATIONS } from "./topics/applications.js";
import { CALLS, OVERLOAD } from "./topics/calls.js";
import { FLEETS, LOCKS, RECIPES, WORK } from "./topics/services.js";
import type { Topic } from "./topics/topic.js";
import { TREES } from "./topics/trees.js";

export const TOPICS: readonly Topic[] = [TREES, CALLS, OVERLOAD, APPLICATIONS, WORK, RECIPES, LOCKS, FLEETS];
