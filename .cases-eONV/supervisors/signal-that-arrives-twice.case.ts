// One SIGTERM to a process group reaches the program twice when npm or tsx passes it on. The running task still gets its time to finish.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { scratchFolder, sleep, verdict, within } from "./kit.js";

writeFileSync(
  "twice.mjs",
  `
import { operation, startApp, stopOnSignals, task } from "fractal-tree/app";
const report = task("report", operation());
const handler = async () => { console.log("started"); await new Promise((done) => setTimeout(done, 2_000)); console.log("finished"); };
const app = await startApp({ name: "shop", storage: "file:" + process.argv[2], tasks: report.handler(handler) });
stopOnSignals(app);
await app.tasks.create(report, null);
`,
);
const program = spawn(process.execPath, ["twice.mjs", scratchFolder()], { stdio: ["ignore", "pipe", "inherit"] });
process.on("exit", () => program.kill("SIGKILL"));
const closed = once(program, "close");
let output = "";
program.stdout.on("data", (text) => (output += text));
while (!output.includes("started") && program.exitCode === null) await sleep(20);

program.kill("SIGTERM");
await sleep(100);
program.kill("SIGTERM");
const end = await within(30_000, closed);
verdict(output.includes("finished") && end !== "late" && end[0] === 0, { output, end });
