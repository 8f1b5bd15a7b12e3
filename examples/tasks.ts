/**
 * Teaches: a task that says why it waits, finds its worker by capability, gets help when it is blocked, and leaves a trail. No server is needed.
 *
 *   npm run build && npx tsx examples/tasks.ts
 */
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, type RunningTask, tasks } from "fractal-tree/services";

const transport = memoryTransport();
const team = createNode({ path: "team", transport, ...hosting(memoryLog()) });
const reviewer = createNode({ path: "team.reviewer", transport });
const admin = createNode({ path: "team.admin", transport });
for (const node of [team, reviewer, admin]) await node.start();

async function review({ input, blocked }: RunningTask<{ pull: number }>): Promise<string> {
  const compiler = await blocked({ message: "no Rust compiler", severity: "high", needs: ["installs"] });
  return `#${input.pull} is approved, built by ${String(compiler)}`;
}
const worker = await tasks(reviewer).work({ review }, { capabilities: ["python"] });
await tasks(admin).work({ help: () => "rustc" }, { capabilities: ["installs"] });

const task = await tasks(team).create<string>({ type: "review", input: { pull: 123 }, needs: ["rust"] });
console.log((await tasks(team).explain(task.id)).explanation);

await worker.update({ capabilities: ["python", "rust"] });
console.log(await task.result);

for await (const { what, message } of tasks(team).trail({ what: "blocker." })) console.log(what, message);
await team.shutdownTree();
