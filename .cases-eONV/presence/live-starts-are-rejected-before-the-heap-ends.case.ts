// A replica with a small heap rejects further live actors, and keeps those that it has, instead of running out of memory.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { verdict } from "./kit.js";

const program = fileURLToPath(new URL("./many-members.mjs", import.meta.url));
const { status, signal, stdout, stderr } = spawnSync(process.execPath, ["--max-old-space-size=96", program], {
  encoding: "utf8",
});
verdict(status === 0, {
  status,
  signal,
  last: stdout.trim().split("\n").at(-1),
  error: /^(?:FATAL ERROR|\w*Error).*/m.exec(stderr)?.[0],
});
