/** The fields that say why a step has cancelled its task, and that a group's failure is not that of its merge. */
import assert from "node:assert/strict";
import type { TaskFailedError } from "../../../src/base/errors.js";
import type { Release } from "../entry-points.js";
import { until, WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

const GROUP = { streams: [{ id: "edit" }], retriesMax: 0 };

async function write(api: Release, storage: string): Promise<void> {
  await using app = await startShop(api, storage, { workflows: {} });
  await api.workstreams(app.node).work({ edit: () => Promise.reject(new Error("no paper")) });
  await assert.rejects((await api.workstreams(app.node).open("g", GROUP)).converge());
  await app.workflows.start([{ id: "render", needs: ["gpu"] }]);
  await until(async () => (await app.tasks.list({ type: "step:render", state: "cancelled" })).length > 0);
}

async function check(api: Release, storage: string): Promise<void> {
  await using app = await startShop(api, storage, {});
  const [task] = await app.tasks.list({ type: "step:render", state: "cancelled" });
  await assert.rejects(
    app.tasks.result(task?.id ?? "", WAIT),
    ({ failure }: TaskFailedError) => failure?.code === "NO_WORKER",
  );
  const group = await api.workstreams(app.node).open("g", GROUP);
  await assert.rejects(group.retryMerge(), /no merge to retry/);
}

/** The keys name the archives in frozen-withdrawals. */
export const WITHDRAWAL_FORMATS = onAppStorages({ write, check });
