// Two programs that write each JSON line at once have whole lines in the supervisor's output, also when its reader is slow.
import { once } from "node:events";
import { scratchFolder, verdict } from "./kit.js";
import { isJson, read, supervisor } from "./programs.js";

const cwd = scratchFolder();
const script = `i=0; while [ $i -lt 4000 ]; do i=$((i + 1)); echo '{"text":"${"x".repeat(700)}"}'; done; sleep 100`;
const slowReader = `(i=0; while [ $i -lt 8000 ] && read -r line; do i=$((i + 1)); echo "$line"; done > ${cwd}/log; touch ${cwd}/read)`;
const parent = supervisor(
  `
  import { existsSync } from "node:fs";
  const children = ["api", "worker"].map((id) => ({ id, start: executable("sh", ["-c", ${JSON.stringify(script)}]) }));
  await createNode({ path: "shop", transport: memoryTransport(), children }).start();
  setInterval(() => existsSync("${cwd}/read") && process.exit(), 100);`,
  `| ${slowReader}`,
);
await once(parent, "exit");
const lines = read(`${cwd}/log`).split("\n");
const torn = lines.filter((line) => !isJson(line)).length;
verdict(lines.length === 8_000 && torn === 0, { lines: lines.length, torn });
