/**
 * Reports why a forked process crashed while its script was loading.
 *
 * A script that is missing or throws at load never reaches `runChild`, and its parent would see only an exit code. So Node
 * first imports a few lines that send any uncaught error to the parent. They travel as a data URL, because a bundled
 * application has no file for them.
 */
import { TAG } from "./child-channel.js";

const NAME = "fractal-tree crash reporter";

/** It removes itself from `process.execArgv`, so that processes which the child forks do not inherit it. */
const SOURCE = `/*${NAME}*/
import { isMainThread } from "node:worker_threads";
if (isMainThread) {
  process.execArgv = process.execArgv.filter((option) => !option.includes("${NAME}"));
  process.on("uncaughtExceptionMonitor", (error) => {
    try {
      const fields = [error?.message || error, typeof error?.code === "string" && error.code || "", error?.stack || ""];
      if (process.connected) process.send(["${TAG}", "crashed", ...fields.map(String)], () => {});
    } catch {}
  });
}`;

const OPTION = `--import=data:text/javascript,${SOURCE.replaceAll(/\s+/g, " ").replaceAll("?", "%3F")}`;

/** Returns the Node options for a forked process, with the reporter first where that cannot change how the script loads. */
export function withCrashReporter(
  program: string,
  execArgv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): string[] {
  const options = [...execArgv, env["NODE_OPTIONS"] ?? ""].join(" ");
  return needsCommonJsLoader(program, options) ? [...execArgv] : [OPTION, ...execArgv];
}

/** `--import` makes Node's ES module loader open the script, which bypasses hooks such as `-r ts-node/register`. */
function needsCommonJsLoader(program: string, options: string): boolean {
  const hasRequireHook = /(?:^| )(?:-r|--require)[ =]/.test(options);
  const hasModuleHook = /(?:^| )--(?:import|loader|experimental-loader)[ =]/.test(options);
  return hasRequireHook && !hasModuleHook && !/\.[cm]?js$/.test(program);
}
