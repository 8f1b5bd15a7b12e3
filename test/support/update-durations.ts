/** `npm run test:durations`: copies the durations of the last `.ci/run` into the committed table. */
import { writeFileSync } from "node:fs";
import { globSync } from "tinyglobby";
import { DURATIONS_FILE, readDurations } from "./durations.js";
import { GATE } from "./suites.js";

const reports = globSync(".test-reports/*.durations", { dot: true });
if (reports.length === 0) throw new Error(".test-reports has no durations: run .ci/run first");

const measured = new Map([DURATIONS_FILE, ...reports].flatMap((file) => Object.entries(readDurations(file))));
const table = Object.fromEntries(GATE.map((file) => [file, measured.get(file)]));
writeFileSync(DURATIONS_FILE, `${JSON.stringify(table, null, 2)}\n`);
