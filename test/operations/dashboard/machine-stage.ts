/** A small tree of users' machines over a stage's NATS server, with the dashboard on its root. */
import { onTestFinished } from "vitest";
import { dashboard } from "../../../src/dashboard.js";
import { createNode, type Node } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { PATIENT } from "./shop.js";
import { expectNoReplicas, type Stage } from "./stage.js";

/** Opens the dashboard of a root named `farm`, as ada, who may see and do everything. */
export async function showFarm(
  stage: Stage,
  options: Partial<Parameters<typeof createNode>[0]>,
): Promise<{ root: Node; observer: Observer }> {
  const transport = await connectNats({ servers: stage.server.url, tree: "farm" });
  onTestFinished(() => transport.close());
  const root = createNode({ ...PATIENT, path: "farm", transport, logger: "silent", ...options });
  onTestFinished(() => root.stop());
  await root.start();
  expectNoReplicas(root);
  await root.until("SYNCHRONIZED");
  const rights = { allowActions: true, payloads: true, authorize: () => ({ who: "ada" }) };
  const server = await dashboard(root, { ...rights, timeoutMs: PATIENCE_MS }).listen();
  onTestFinished(async () => server[Symbol.asyncDispose]());
  const shopUrl = stage.url;
  onTestFinished(() => void (stage.url = shopUrl));
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.goto(server.url);
  return { root, observer: new Observer(root, { timeoutMs: PATIENCE_MS }) };
}
