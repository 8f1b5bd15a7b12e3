// The application that runs the plan. main.ts starts it as a process, kills it, and starts it again.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { startApp } from "fractal-tree/app";
import { type WorkstreamContext, workstreams } from "fractal-tree/services";
import { BRANCH, STREAMS } from "./plan.js";
import { removeWorktree, runAgent } from "./worktree-agent.js";

const [folder = ""] = process.argv.slice(2);
const repository = join(folder, "shop");
const worktreeOf = (id: string): string => join(folder, "worktrees", id);

// The coordinator never outlives main.ts.
process.on("disconnect", () => process.exit(1));
if (!process.connected) process.exit(1);

function print(name: string, text: string): void {
  console.log(`${name.padEnd(8)} ${text}`);
}

async function agent(stream: WorkstreamContext): Promise<void> {
  const { id } = stream;
  const worktree = worktreeOf(id);
  const say = (text: string): void => print(id, text);
  stream.onQuery(({ message }) => print("guardian", `${id}: ${message}`));

  // A real agent's command goes here, with a prompt that plan.ts gives the stream as its `input`:
  //   const command = "my-agent";
  //   const args = ["--prompt", String(stream.input)];
  const command = process.execPath;
  const args = [fileURLToPath(new URL("agent.mjs", import.meta.url)), worktree];

  try {
    await runAgent(stream, { repository, worktree, command, args, say });
    say("has landed");
  } catch (error) {
    say(`attempt ${stream.attempt} failed: ${error instanceof Error ? error.message : String(error)}`);
    throw error;
  }
}

/** Stands in for a person or another agent. */
function help(): string {
  print("helper", "answers: 8080");
  return "8080";
}

/** Prints warnings, except those about failed attempts, which `agent` prints. */
function warn({ event }: { readonly event?: string }, message: string): void {
  if (event !== "workstream.failed") console.error(message);
}

const app = await startApp({
  name: "swarm",
  storage: `file:${join(folder, "state")}`,
  failoverMs: 3_000,
  logger: { debug() {}, info() {}, warn, error: warn },
  tasks: { help },
});
await workstreams(app.node).work({ agent });
// After a restart, `open` finds the same group. A real agent needs minutes as its `timeoutMs`.
const options = { streams: STREAMS, requireProgress: true, timeoutMs: 4_000, graceMs: 2_000 };
const group = await workstreams(app.node).open(BRANCH, options);
await group.converge();
for (const { id } of STREAMS) await removeWorktree(repository, worktreeOf(id));
await app.stop();
process.exit(0);
