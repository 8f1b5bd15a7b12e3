/** Preloaded into the fleet example. Presses Ctrl-C before the first sale, and blocks until the sites have ended. */
import { execFileSync } from "node:child_process";
import { requiredProgram } from "../support/required-programs.js";

const ps = await requiredProgram("ps");

/** A child that has ended stays a zombie (state Z) while this process is blocked. */
function hasLivingSite(): boolean {
  const processes = execFileSync(ps, ["-A", "-ww", "-o", "ppid,stat,args"], { encoding: "utf8" });
  return new RegExp(`^ *${process.pid} +[^Z ].*site-process`, "m").test(processes);
}

const { log } = console;
console.log = (line: string): void => {
  log(line);
  if (!line.includes("loses its line")) return;
  process.kill(-process.pid, "SIGINT");
  while (hasLivingSite());
};
