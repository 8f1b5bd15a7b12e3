/**
 * `node .ci/summary.mjs FOLDER EXIT_CODE` prints the ten slowest files of the vitest reports in the folder, and then
 * "N passed, N failed". A run that failed without a failed test (a file that does not load, a check or build that
 * failed) counts as one failure, so that the line and the exit code never disagree.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";

const [folder, exitCode] = process.argv.slice(2);

/** A run that was killed may have left half a report. */
function readReport(name) {
  try {
    return [JSON.parse(readFileSync(join(folder, name), "utf8"))];
  } catch {
    return [];
  }
}

const runs = readdirSync(folder).flatMap(readReport);
const files = runs.flatMap((run) => run.testResults);
const total = (field) => runs.reduce((sum, run) => sum + run[field], 0);
const seconds = ({ startTime, endTime }) => Math.round((endTime - startTime) / 1000);

console.log("The slowest files:");
for (const file of files.toSorted((a, b) => seconds(b) - seconds(a)).slice(0, 10)) {
  console.log(`${String(seconds(file)).padStart(5)} s  ${relative(".", file.name)}`);
}

const isFailed = ({ status }) => status === "failed";
const failedFiles = files.filter(isFailed).map(({ name }) => relative(".", name));
if (failedFiles.length > 0) console.log(`To run the failed files: npx vitest run ${failedFiles.join(" ")}`);
const unloaded = files.filter((file) => isFailed(file) && !file.assertionResults.some(isFailed));
const failed = total("numFailedTests") + unloaded.length;
console.log(`${total("numPassedTests")} passed, ${failed === 0 && exitCode !== "0" ? 1 : failed} failed`);
