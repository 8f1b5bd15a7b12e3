/**
 * Makes Node's packages resolve in a workspace, although `node_modules` is not copied.
 *
 * A workspace lies below the target, so Node finds the target's top `node_modules` by itself. That is right for
 * third-party packages. It is wrong for the repository's own, which npm, pnpm and Yarn link there: those get links to the
 * workspace's copy. Nested `node_modules` folders are not above the workspace, so all their packages get links.
 */
import { symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  followLinks,
  forEachFile,
  isFolder,
  makeFolder,
  namesIn,
  native,
  pathWithin,
  statsOf,
  writeAtomically,
} from "./file-system.js";
import type { IgnoreRules } from "./ignore-rules.js";

const MODULES = "node_modules";

interface Places {
  readonly target: string;
  readonly workspace: string;
  readonly rules: IgnoreRules;
}

/** `folders` are the target's `node_modules`, relative to it. Links that exist are kept. */
export async function linkPackages(places: Places, folders: readonly string[]): Promise<void> {
  await linkTopPackages(places);
  for (const folder of folders) {
    if (!(await isFolder(join(places.workspace, dirname(folder))))) continue;
    const source = join(places.target, folder);
    const packages = folder === MODULES ? [] : await packagesIn(source);
    await forEachFile([...packages, ...(await entriesIn(source, ".bin"))], async (name) => {
      const real = followLinks(join(source, name));
      await link(join(places.workspace, folder, name), (await copyOf(places, real, name)) ?? real);
    });
  }
}

/** The target may be a part of a repository whose `node_modules` lies above it. The nearest package of a name counts. */
async function linkTopPackages(places: Places): Promise<void> {
  const seen = new Set<string>();
  for (let [folder, last] = [places.target, ""]; folder !== last; [folder, last] = [dirname(folder), folder]) {
    const source = join(folder, MODULES);
    const names = (await packagesIn(source).catch(() => [])).filter((name) => !seen.has(name));
    await forEachFile(names, async (name) => {
      seen.add(name);
      if ((await statsOf(join(source, name)))?.isSymbolicLink() !== true) return;
      const copy = await copyOf(places, followLinks(join(source, name)), name);
      if (copy === null) return;
      await link(join(places.workspace, MODULES, name), copy);
      await block(join(dirname(places.workspace), MODULES, name));
    });
  }
}

/** Where the workspace has a package or command of the repository; null for a third-party one. */
async function copyOf({ target, workspace, rules }: Places, real: string, name: string): Promise<string | null> {
  const inner = pathWithin(target, real);
  if (inner === null || inner.split("/").includes(MODULES)) return null;
  // A command may be an ignored build output, which the stream builds again.
  const isCopied = inner === "" || name.startsWith(".bin/") || !(await rules.covers(inner, { isFolder: true }));
  return isCopied ? join(workspace, inner) : null;
}

/** If a stream deletes one of the repository's packages, Node must stop here instead of finding the target's. */
async function block(folder: string): Promise<void> {
  const manifest = join(folder, "package.json");
  if ((await statsOf(manifest)) !== null) return;
  await makeFolder(folder);
  await writeAtomically(manifest, JSON.stringify({ exports: {} }));
}

async function packagesIn(modules: string): Promise<readonly string[]> {
  const names = (await namesIn(modules)).filter((name) => !name.startsWith("."));
  return (
    await Promise.all(names.map(async (name) => (name.startsWith("@") ? entriesIn(modules, name) : [name])))
  ).flat();
}

async function entriesIn(modules: string, folder: string): Promise<readonly string[]> {
  return (await namesIn(join(modules, folder))).map((name) => `${folder}/${name}`);
}

async function link(path: string, destination: string): Promise<void> {
  if ((await statsOf(path)) !== null) return;
  await makeFolder(dirname(path));
  await symlink(native(destination), native(path), "junction");
}
