// An order that is not paid within three seconds expires, although its process was killed right after the order was created.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { scratchFolder, verdict } from "./kit.js";

const [program, dir] = [fileURLToPath(new URL("./order-process.mjs", import.meta.url)), scratchFolder()];
const run = (step: string) => spawnSync(process.execPath, [program, dir, step], { encoding: "utf8", timeout: 60_000 });

const first = run("create");
const second = run("wait");
verdict(
  first.signal === "SIGKILL" && second.stdout.trim() === "expired A1",
  second.stdout || /\w*Error.*/.exec(first.stderr + second.stderr)?.[0],
);
