/** Compares the two builds that its arguments name on each seed that it is sent, and answers with the comparisons. */
import { CURRENT, loadBuild } from "./builds.js";
import { compareSeed } from "./compare.js";

const [older = CURRENT, newer = CURRENT] = process.argv.slice(2);
const builds = { older: await loadBuild(older), newer: await loadBuild(newer) };

process.on("message", (seed: number) => void compareSeed(builds, seed).then((results) => process.send?.(results)));
