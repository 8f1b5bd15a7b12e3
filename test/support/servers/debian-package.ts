/**
 * Unpacks Debian packages into a cache folder, for any user, and installs nothing. Each package gets a folder with
 * `files`, the contents of it and of its missing dependencies, and `bin`, scripts that start its programs from there.
 */
import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { chmod, mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { basename, delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { onPath } from "./executables.js";
import { type PrivateApt, privateApt, systemRelease } from "./private-apt.js";

const run = promisify(execFile);

const LIBRARIES = ["lib/*-linux-*", "usr/lib/*-linux-*", "usr/lib/*-linux-*/pulseaudio"];

export interface DebianPackage {
  readonly name: string;
  /** An apt pattern for dependencies to unpack even if they are installed, because they have some of the programs. */
  readonly companions?: string;
  /** Paths in the package, where `*` is a wildcard. The first program must accept `--version`, or else `probe`. */
  readonly programs: readonly string[];
  readonly probe?: string;
  /** Environment variables that tell the programs where their files are, as paths in the package. */
  readonly paths?: Readonly<Record<string, string>>;
  /** Files to add, by their paths. */
  readonly extraFiles?: Readonly<Record<string, string>>;
}

/** Puts the packages' programs on this process's `PATH`. Returns the reason for each package where that failed. */
export async function unpack(packages: readonly DebianPackage[], suite?: string): Promise<Map<string, string>> {
  if (onPath("apt-get") === undefined) return new Map(packages.map(({ name }) => [name, "this system has no apt-get"]));
  const failures = new Map<string, string>();
  let apt: PrivateApt | undefined;
  for (const each of packages) {
    const bin = unpackedPrograms(each, suite);
    try {
      if (!existsSync(bin)) await unpackInto(dirname(bin), each, (apt ??= await privateApt(suite)));
      process.env["PATH"] = [process.env["PATH"], bin].filter(Boolean).join(delimiter);
    } catch (error) {
      failures.set(each.name, error instanceof Error ? error.message : String(error));
    }
  }
  await apt?.[Symbol.asyncDispose]();
  return failures;
}

/** The path of the package's first program, from the `PATH` or unpacked. Otherwise it rejects with `howTo`. */
export async function foundOrUnpacked(debian: DebianPackage, howTo: string): Promise<string> {
  const name = basename(debian.programs[0] ?? debian.name);
  const failure = onPath(name) === undefined ? (await unpack([debian])).get(debian.name) : undefined;
  const found = onPath(name);
  if (found === undefined) throw new Error(howTo, { cause: failure });
  return found;
}

/** The folder that has the package's programs once it is unpacked. */
export function unpackedPrograms({ name }: DebianPackage, suite = systemRelease()): string {
  // Root runs PostgreSQL as another user, who cannot read root's home.
  const cache = process.env["XDG_CACHE_HOME"] || (process.getuid?.() === 0 ? "/var/cache" : join(homedir(), ".cache"));
  return join(cache, "fractal-tree", `${suite}-${process.arch}`, name, "bin");
}

async function unpackInto(folder: string, debian: DebianPackage, apt: PrivateApt): Promise<void> {
  await mkdir(dirname(folder), { recursive: true });
  const draft = await mkdtemp(`${folder}.`);
  try {
    console.error(`Downloading the Debian package ${debian.name} into ${folder}`);
    const files = join(draft, "files");
    for (const archive of await apt.download(debian.name, debian.companions))
      await run("dpkg-deb", ["--extract", archive, files]);
    for (const [path, text] of Object.entries(debian.extraFiles ?? {})) await writeFile(join(files, path), text);
    const [first = debian.name] = await writeLaunchers(draft, debian);
    await run(first, [debian.probe ?? "--version"]);
    await chmod(draft, 0o755);
    // A parallel run never sees half a folder, and may have finished first.
    await rename(draft, folder).catch((error: unknown) => existsSync(join(folder, "bin")) || Promise.reject(error));
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}

async function writeLaunchers(folder: string, { name, programs, paths = {} }: DebianPackage): Promise<string[]> {
  const matching = (pattern: string): string[] => expand(join(folder, "files"), pattern);
  const libraries = LIBRARIES.flatMap(matching).map((path) => `$files/${path}`);
  const prelude = [
    "#!/bin/sh",
    'files="${0%/*}/../files"',
    ...(libraries.length > 0 ? [`export LD_LIBRARY_PATH="${libraries.join(":")}"`] : []),
    ...Object.entries(paths).map(([variable, path]) => `export ${variable}="$files/${path}"`),
  ].join("\n");
  const found = programs.flatMap(matching);
  if (found.length === 0) throw new Error(`the package ${name} does not contain ${programs.join(" or ")}`);
  await mkdir(join(folder, "bin"));
  return Promise.all(
    found.map(async (path) => {
      const launcher = join(folder, "bin", basename(path));
      await writeFile(launcher, `${prelude}\nexec "$files/${path}" "$@"\n`, { mode: 0o755 });
      return launcher;
    }),
  );
}

/** The paths below `root` that match the pattern. */
function expand(root: string, pattern: string): string[] {
  let paths = [""];
  for (const segment of pattern.split("/")) {
    const matcher = new RegExp(`^${segment.replaceAll("*", ".*")}$`);
    paths = paths.flatMap((path) =>
      readdirSync(join(root, path))
        .filter((entry) => matcher.test(entry))
        .map((entry) => join(path, entry)),
    );
  }
  return paths;
}
