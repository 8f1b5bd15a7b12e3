/** `npm run test:random -- [--minutes N] [FILE…]`: repeats the fast tests with fresh seeds until one fails or time is up. */
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";

const { values, positionals: files } = parseArgs({
  options: { minutes: { type: "string", default: "60" } },
  allowPositionals: true,
});
const minutes = Number(values.minutes);
if (!(minutes >= 0)) throw new Error(`--minutes is ${values.minutes}, but must be a number >= 0`);

const FAST_TESTS = ["run", "--mode", "no-servers", "--project", "* virtual time"];

const endMs = performance.now() + minutes * 60_000;
let passed = 0;
do {
  const seed = String(randomInt(2 ** 31));
  console.log(`TEST_SEED=${seed}`);
  const env = { ...process.env, TEST_SEED: seed, TEST_WHOLE: "1" };
  if (spawnSync("vitest", [...FAST_TESTS, ...files], { env, stdio: "inherit" }).status !== 0) {
    console.error(
      `Seed ${seed} failed. To replay it: ${["TEST_SEED=" + seed, "TEST_WHOLE=1 npm run test:fast --", ...files].join(" ")}`,
    );
    process.exit(1);
  }
  passed++;
} while (performance.now() < endMs);
console.log(`Seeds that passed: ${passed}`);
