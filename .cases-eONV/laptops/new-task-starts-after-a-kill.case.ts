// After a file watcher has killed an idle application on a folder, a new task starts at once, and does not wait for the dead process.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { operation, startApp, task } from "fractal-tree/app";
import { scratchFolder, verdict, within } from "./kit.js";

const storage = `file:${scratchFolder()}/data`;
const first = spawnSync(process.execPath, [fileURLToPath(new URL("./killed-mailer.mjs", import.meta.url)), storage], {
  encoding: "utf8",
});
if (first.signal !== "SIGKILL") verdict(false, { firstRun: first.stderr });

// The long failoverMs tells a wait for the dead process from a slow machine.
const mail = task("mail", operation<null, string>());
const app = await startApp({ name: "shop", storage, failoverMs: 120_000, tasks: mail.handler(() => "sent") });
const { id, result } = await app.tasks.create(mail, null);
const outcome = await within(20_000, result);
verdict(outcome === "sent", {
  outcome,
  explanation: (await app.tasks.explain(id)).explanation,
  thisReplica: app.node.path,
});
