/** What the installation tests share: a fresh copy of the sources, and programs run as from a user's shell. */
import { execFile } from "node:child_process";
import { cp, mkdtemp, readdir, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Without the variables that npm gives to this package's scripts. */
export const ENV = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|NODE_ENV$)/i.test(name)));

export interface TemporaryFolder extends AsyncDisposable {
  readonly folder: string;
}

export function runAsUser(cwd: string, program: string, ...args: readonly string[]): Promise<{ stdout: string }> {
  // As a variable, it also reaches the npm that npm starts to build a git dependency.
  const env = { ...ENV, npm_config_prefer_offline: "true" };
  return promisify(execFile)(program, args, { cwd, env, maxBuffer: 2 ** 26 });
}

/** An empty folder outside the checkout. */
export async function temporaryFolder(): Promise<TemporaryFolder> {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-package-"));
  return { folder, [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) };
}

/** The working tree as a fresh clone has it: nothing built, nothing installed. */
export async function copyOfCheckout(): Promise<TemporaryFolder> {
  const copy = await temporaryFolder();
  const names = (await readdir(ROOT)).filter((name) => !/^(?:\..*|dist|node_modules)$/.test(name));
  for (const name of [...names, ".gitignore"]) await cp(join(ROOT, name), join(copy.folder, name), { recursive: true });
  return copy;
}

interface Tarball {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

/** Packs a copy: packing rebuilds dist, which other tests are using. */
export async function pack(destination: string): Promise<Tarball> {
  await using source = await copyOfCheckout();
  await symlink(join(ROOT, "node_modules"), join(source.folder, "node_modules"));
  const { stdout } = await runAsUser(source.folder, "npm", "pack", "--json", "--pack-destination", destination);
  return (JSON.parse(stdout) as [Tarball])[0];
}
