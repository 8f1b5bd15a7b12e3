/** `former` in the table `linked`, and `isReplaced` in `withdrawn <link>`. */
import assert from "node:assert/strict";
import type { TaskContext } from "../../../src/services.js";
import { assertMatches, until, WAIT } from "../expectations.js";
import type { StoredFormat } from "./stored-formats.js";
import { type Job, withBothEnds } from "./stored-links.js";

const FORMER_SITE = "hq.s0";

/** Leaves one more waiting copy at head office, under the site's present path. */
const copyUp: Job = async ([{ type, from, to }], link) => {
  const before = await to.list({ type });
  if (before.length === 0) await from.create({ type, id: "moved" });
  const linked = link();
  await until(async () => (await to.list({ type })).length > before.length);
  await linked.close();
  await until(async () => (await from.explain("moved")).state === "waiting");
};

/** The site's path is the same as at the latest claim, so only `former` can tell of the move. */
const checkMoved: Job = async ([{ type, from, to }], link, warnings) => {
  const moves = (): object[] => warnings.filter((each) => "event" in each && each.event === "tasks.linkMoved");
  await using _ = link();
  await until(() => Promise.resolve(moves().length > 0));
  assertMatches(moves(), [{ former: FORMER_SITE }]);
  await to.work({ [type]: () => "done" });
  assert.equal(await from.result("moved", WAIT), "done");
};

/** Leaves a waiting copy in each queue, whose original was replaced while the link was closed. */
const writeReplaced: Job = async (directions, link) => {
  const replace = { key: "order" };
  const linked = link();
  for (const { type, from, to, needs } of directions) {
    await from.create({ type, id: "older", needs, replace });
    await until(async () => (await to.list({ type })).length === 1);
  }
  await linked.close();
  for (const { type, from, needs } of directions) {
    await until(async () => (await from.explain("older")).state === "waiting");
    await from.create({ type, id: "newer", needs, replace });
    await from.cancel("newer"); // So the check sees no second copy.
  }
};

/** Without `isReplaced`, a copy would stay running while the link waits for its aborted handler. */
const checkReplaced: Job = async (directions, link) => {
  const signals: AbortSignal[] = [];
  const finishers: (() => void)[] = [];
  const hold = (task: TaskContext): Promise<void> => {
    signals.push(task.signal);
    return new Promise((resolve) => void finishers.push(resolve));
  };
  for (const { type, to } of directions) await to.work({ [type]: hold });
  await until(() => Promise.resolve(signals.length === directions.length));
  await using _ = link();
  try {
    await until(() => Promise.resolve(signals.every((signal) => signal.aborted)));
    for (const { type, to } of directions) assert.equal((await to.list({ type, state: "cancelled" })).length, 1);
  } finally {
    for (const finish of finishers) finish();
  }
};

/** The keys name the archives in frozen-link-changes. */
export const LINK_CHANGE_FORMATS: Readonly<Record<string, StoredFormat>> = {
  moved: {
    write: async (api, folder) => {
      await withBothEnds(api, folder, copyUp, FORMER_SITE);
      await withBothEnds(api, folder, copyUp);
    },
    check: (api, folder) => withBothEnds(api, folder, checkMoved),
  },
  replaced: {
    write: (api, folder) => withBothEnds(api, folder, writeReplaced),
    check: (api, folder) => withBothEnds(api, folder, checkReplaced),
  },
};
