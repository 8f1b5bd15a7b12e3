// After a rollback, the previous release finishes a run that uses only its own features (a trigger rule after a mapped step), or the upgrade notes warn of trigger rules.
import * as core from "fractal-tree";
import * as raft from "fractal-tree/raft";
import * as services from "fractal-tree/services";
import * as flows from "fractal-tree/workflows";
import { scratchFolder, verdict } from "./kit.js";
import { previousRelease, upgradeNotes } from "./previous-release.js";

const [current, previous] = [{ ...core, ...raft, ...services, ...flows }, await previousRelease()];
const dir = scratchFolder();
const steps = [
  { id: "approve", signal: "go" },
  { id: "resize", type: "echo", map: { over: [1, 2] }, dependencies: ["approve"] },
  { id: "publish", type: "echo", input: "published", dependencies: ["resize"], trigger: "none_failed_min_one_success" },
];

async function deployed(release: any, job: (workflows: any) => Promise<unknown>): Promise<unknown> {
  const log = release.raftLog({ dir, silenceMs: 60_000 });
  const node = release.createNode({ path: "shop", transport: release.memoryTransport(), ...release.hosting(log) });
  await node.start();
  const workflows = release.workflows(node, { executors: { echo: ({ input }: any) => input } });
  const outcome = await job(workflows).catch((error: Error) => error.message);
  await workflows.close();
  await node.stop();
  await log.close();
  return outcome;
}
const finish = (id: string) => async (workflows: any) => {
  await workflows.signal(id, "go");
  return (await workflows.result(id, { timeoutMs: 30_000 })).status;
};

await deployed(previous, (workflows) => workflows.start(steps, { id: "before" }));
await deployed(current, (workflows) => workflows.start(steps, { id: "during" }));
const startedBeforeTheUpgrade = await deployed(previous, finish("before"));
const startedDuringIt = await deployed(previous, finish("during"));
const isWarnedOf = /trigger/i.test(upgradeNotes());
verdict(startedBeforeTheUpgrade === "completed" && (startedDuringIt === "completed" || isWarnedOf), {
  startedBeforeTheUpgrade,
  startedDuringIt,
  isWarnedOf,
});
