/**
 * `node .ci/summary.mjs FOLDER EXIT_CODE` prints the ten slowest files of the vitest reports in the folder, the slow files
 * that the table of durations lacks, and then "N passed, N failed". A run that failed without a failed test (a file that
 * does not load, a check or build that failed) counts as one failure, so that the line and the exit code never disagree.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";

const [folder, exitCode] = process.argv.slice(2);

/** As in test/support/suites.ts. */
const QUICK_SECONDS = 1;

/** A run that was killed may have left half a report. */
function readReport(name) {
  try {
    return [JSON.parse(readFileSync(join(folder, name), "utf8"))];
  } catch {
    return [];
  }
}

function readReports(extension) {
  const names = readdirSync(folder).filter((name) => name.endsWith(extension));
  return names.flatMap(readReport);
}

const runs = readReports(".json");
const files = runs.flatMap((run) => run.testResults);
const total = (field) => runs.reduce((sum, run) => sum + run[field], 0);
const seconds = ({ startTime, endTime }) => Math.round((endTime - startTime) / 1000);

console.log("The slowest files:");
for (const file of files.toSorted((a, b) => seconds(b) - seconds(a)).slice(0, 10)) {
  console.log(`${String(seconds(file)).padStart(5)} s  ${relative(".", file.name)}`);
}

// A file that the table lacks counts as quick, so it would slow `npm test` down unnoticed.
const table = JSON.parse(readFileSync(new URL("../test/support/durations.json", import.meta.url), "utf8"));
const measured = readReports(".durations").flatMap((durations) => Object.entries(durations));
const unlisted = measured.filter(([file, took]) => took > QUICK_SECONDS && !(file in table));
if (unlisted.length > 0) console.log("Slow files that the table of durations lacks; run `npm run test:durations`:");
for (const [file, took] of unlisted) console.log(`${String(Math.round(took)).padStart(5)} s  ${file}`);

const isFailed = ({ status }) => status === "failed";
const failedFiles = files.filter(isFailed).map(({ name }) => relative(".", name));
if (failedFiles.length > 0) console.log(`To run the failed files: npx vitest run ${failedFiles.join(" ")}`);
const unloaded = files.filter((file) => isFailed(file) && !file.assertionResults.some(isFailed));
const failed = total("numFailedTests") + unloaded.length;
console.log(`${total("numPassedTests")} passed, ${failed === 0 && exitCode !== "0" ? 1 : failed} failed`);
