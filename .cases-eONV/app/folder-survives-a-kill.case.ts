// An application that is stored in a folder keeps its actors, a delayed task, a schedule and a half-done workflow through kill -9.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { scratchFolder, sleep, verdict } from "./kit.js";

const [program, folder] = [fileURLToPath(new URL("./folder-process.mjs", import.meta.url)), `${scratchFolder()}/data`];
const run = (...values: string[]) =>
  spawnSync(process.execPath, [program, folder, ...values], { encoding: "utf8", timeout: 70_000 });
const complaintOf = ({ stderr, signal }: ReturnType<typeof run>) =>
  /^\w*Error.*/m.exec(stderr)?.[0] ?? `ended by ${signal}`;

const first = run("first");
if (first.signal !== "SIGKILL") verdict(false, { firstRun: complaintOf(first) });
const killedAtMs = Date.now();
await sleep(1_500); // the schedule falls due while nothing runs

const second = run("second", String(killedAtMs));
const saw = JSON.parse(/^saw (.*)/m.exec(second.stdout)?.[1] ?? "null") ?? { secondRun: complaintOf(second) };
const parcel = "reserved in the first run, shipped in the second run";
verdict(
  isDeepStrictEqual(saw, {
    value: "closed",
    cents: 500,
    isDuplicate: true,
    isEarly: false,
    parcel,
    hasMissedTick: true,
  }),
  saw,
);
