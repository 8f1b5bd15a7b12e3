// A program that calls runChild is started by something else that opens an IPC channel (node --watch, a process manager): it says what is wrong and ends.
import { fork } from "node:child_process";
import { verdict, within } from "./kit.js";
const child = fork(new URL("./outage-worker.mjs", import.meta.url), {
  execArgv: [],
  stdio: ["ignore", "ignore", "pipe", "ipc"],
});
let said = "";
child.stderr?.on("data", (text) => (said += text));
const code = await within(8_000, new Promise<number | null>((resolve) => child.on("exit", resolve)));
child.kill("SIGKILL");
verdict(code !== "late" && code !== 0 && said !== "", [code, said.slice(0, 80)]);
