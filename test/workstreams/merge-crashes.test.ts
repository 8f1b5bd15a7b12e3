/** A merge stands still before each of its renames in turn, as if its process had died or stalled, and another holder of the lock goes on. */
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Briefing } from "../../machines/workstreams/requests.js";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { type HeldLock, hosting, locks, type Locks } from "../../src/services.js";
import { Target } from "../../src/workstreams/files/target.js";
import { Workspace } from "../../src/workstreams/files/workspace.js";
import { resolveGroupOptions } from "../../src/workstreams/group-options.js";
import { filesIn, folderWith, gate } from "./kit.js";

const BEFORE = { gone: "old", kind: "old", kept: "old" };
const AFTER = { "kind/x": "new", kept: "new" };

function stallAtRename(number: number) {
  const [{ rename }, stalled, woken] = [fs, gate(), gate()];
  const replace = (by: typeof rename): void => {
    fs.rename = by;
    syncBuiltinESMExports();
  };
  let renames = 0;
  replace(async (from, to) => {
    if (++renames === number) await (stalled.open(), woken.opened);
    return rename(from, to);
  });
  onTestFinished(() => replace(rename));
  return { stalled: stalled.opened, wake: woken.open };
}

/** The lock can be taken from its holder, who does not notice. */
async function revocableLocks() {
  const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog(), { leaseMs: 60_000 }) });
  await shop.start();
  onTestFinished(() => shop.stop());
  let held: HeldLock | undefined;
  const acquire: Locks["acquire"] = async (...asked) => (held = await locks(shop).acquire(...asked));
  return { locks: { acquire } as Locks, clock: shop.clock, hasGroup: async () => true, revoke: () => held?.release() };
}

// The commit, two deletions, two files, the ledger, the end of the commit.
it.each([1, 2, 3, 4, 5, 6, 7])("is all or nothing at rename %i, and changes nothing when it wakes", async (number) => {
  const [folder, { revoke, ...port }] = [await folderWith(BEFORE), await revocableLocks()];
  const settings = { ...resolveGroupOptions({}), target: folder };
  const target = new Target({ ...port, group: "1", settings, signal: new AbortController().signal });
  const workspace = new Workspace(target, { id: "a", token: 1 }, {
    settings,
    saved: null,
    deliveries: [],
  } as unknown as Briefing);
  await workspace.open();
  await fs.rm(workspace.folder, { recursive: true });
  await fs.cp(await folderWith(AFTER), workspace.folder, { recursive: true });
  const deliveries = [{ stream: "a", changes: (await workspace.pack({ isLast: true })) ?? "" }];

  const { stalled, wake } = stallAtRename(number);
  const first = target.merge(deliveries).catch(() => {});
  await stalled.then(revoke);
  expect(await target.locked("read", () => filesIn(folder))).toEqual(number === 1 ? BEFORE : AFTER);
  expect(await target.merge(deliveries)).toEqual([]);
  expect(await filesIn(folder)).toEqual(AFTER);

  const later = { gone: "later", "kind/x": "later", kept: "later" };
  for (const [path, text] of Object.entries(later)) await fs.writeFile(join(folder, path), text);
  wake();
  await first;
  expect(await filesIn(folder)).toEqual(later);
});
