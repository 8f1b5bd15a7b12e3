/** `fractal-tree raft`, also called `consensus`: an operator's tool for a Raft cluster. Without a verb it plays the demo. */
import { consensusDemo, USAGE } from "../demos/consensus/command.js";
import { showHelp } from "../usage.js";
import { operate, OPERATOR_HELP, OPERATOR_USAGE } from "./operate.js";
import { FOLDER_HELP, FOLDER_USAGE, init, recover } from "./raft-folder.js";

const HELP = `${USAGE}
${OPERATOR_USAGE}
${FOLDER_USAGE}

Without a verb, a demo: three members of Raft elect a leader and replicate writes. The leader is killed while it has a lock, which
goes to another one. It comes back from its folder, and all meet at a barrier.

  --processes       each member as a process over a real nats-server, which must be installed. Default: one process
  --json            prints the result as one JSON line, and nothing else on stdout

${FOLDER_HELP}

${OPERATOR_HELP}

Exit codes: 0 done, 1 failed, refused or no leader, 2 bad arguments.`;

/** Resolves to the exit code. @throws UsageError, Error */
export async function raft(args: readonly string[]): Promise<number> {
  if (args.includes("--help") || args.includes("-h")) return showHelp(HELP);
  if (args[0] === "init") return init(args.slice(1));
  if (args[0] === "recover") return recover(args.slice(1));
  if (args[0]?.startsWith("-") === false) return operate(args);
  return consensusDemo(args);
}
