/** A power failure keeps only what was flushed. So each step of a merge must find on the disk what it relies on. */
import { lstatSync, readdirSync, readFileSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { basename, dirname, join, relative } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Briefing } from "../../machines/workstreams/requests.js";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting, locks } from "../../src/services.js";
import { Target } from "../../src/workstreams/files/target.js";
import { Workspace } from "../../src/workstreams/files/workspace.js";
import { resolveGroupOptions } from "../../src/workstreams/group-options.js";
import { filesIn, folderWith } from "./kit.js";

const BEFORE = { "old/gone": "old", "old/kept": "old", changed: "old" };
const AFTER = { "old/kept": "old", changed: "new", "new/deep/file": "new" };

/** The content of a file, or the names and inodes in a folder. */
function stateOf(path: string): string {
  if (!lstatSync(path).isDirectory()) return readFileSync(path, "utf8");
  return String(readdirSync(path).map((name) => `${name} ${lstatSync(join(path, name)).ino}`));
}

function below(path: string): readonly string[] {
  return lstatSync(path).isDirectory()
    ? [path, ...readdirSync(path).flatMap((name) => below(join(path, name)))]
    : [path];
}

/** Returns a function that names those of some paths which a power failure could change. */
function watchDisk(root: string, beforeRename: (from: string, to: string) => void) {
  const { open, rename } = fs;
  const flushed = new Map(below(root).map((path) => [lstatSync(path).ino, stateOf(path)]));
  fs.open = async (path, ...rest) => {
    const handle = await open(path, ...rest);
    const sync = async (): Promise<void> => void flushed.set((await handle.stat()).ino, stateOf(String(path)));
    return Object.assign(handle, { sync });
  };
  fs.rename = async (from, to) => {
    beforeRename(String(from), String(to));
    await rename(from, to);
  };
  syncBuiltinESMExports();
  onTestFinished(() => {
    Object.assign(fs, { open, rename });
    syncBuiltinESMExports();
  });
  return (paths: readonly string[]) =>
    paths.filter((path) => flushed.get(lstatSync(path).ino) !== stateOf(path)).map((path) => relative(root, path));
}

it.skipIf(process.platform === "win32")(
  "flushes a parcel, a commit and the target before it relies on each",
  async () => {
    const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
    await shop.start();
    onTestFinished(() => shop.stop());
    const folder = await folderWith(BEFORE);
    const own = join(folder, ".workstreams");
    const atRisk: Record<string, readonly string[]> = {};
    const unflushed = watchDisk(folder, (from, to) => {
      if (basename(from).startsWith("draft-")) atRisk["commit"] = unflushed(below(from));
      else if (basename(from).startsWith("commit-"))
        atRisk["end"] = unflushed([...below(folder).filter((path) => !path.startsWith(own)), join(own, "1")]);
      else if ([from, to].some((path) => basename(dirname(path)).startsWith("commit-")))
        atRisk["move"] ??= unflushed([own]);
    });
    const settings = { ...resolveGroupOptions({}), target: folder };
    const port = {
      locks: locks(shop),
      clock: shop.clock,
      hasGroup: async () => true,
      signal: new AbortController().signal,
    };
    const target = new Target({ ...port, group: "1", settings });
    const briefing = { settings, saved: null, deliveries: [] } as unknown as Briefing;
    const workspace = new Workspace(target, { id: "a", token: 1 }, briefing);
    await workspace.open();
    await fs.rm(workspace.folder, { recursive: true });
    await fs.cp(await folderWith(AFTER), workspace.folder, { recursive: true });
    const changes = (await workspace.pack({ isLast: true })) ?? "";
    atRisk["parcel"] = unflushed([folder, own, target.home, ...below(join(target.home, changes))]);
    await target.merge([{ stream: "a", changes }]);
    expect(await filesIn(folder)).toEqual(AFTER);
    expect(atRisk).toEqual({ parcel: [], commit: [], move: [], end: [] });
  },
);
