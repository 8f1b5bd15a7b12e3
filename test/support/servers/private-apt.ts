/** Downloads Debian packages without root: apt uses the system's mirrors and keys, but its own lists and cache. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

const KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg";
const APT_LIMIT_MS = 600_000;

export interface PrivateApt extends AsyncDisposable {
  /** Returns the `.deb` files of the package and of the dependencies that are not installed. */
  download(name: string, companions?: string): Promise<readonly string[]>;
}

/** The name of the system's release, such as `bookworm`. */
export function systemRelease(): string {
  return /^VERSION_CODENAME="?(\w+)/m.exec(readFileSync("/etc/os-release", "utf8"))?.[1] ?? "unknown";
}

/** From another `suite` than the system's, it downloads no dependencies, because they would include the C library. */
export async function privateApt(suite?: string): Promise<PrivateApt> {
  const source = suite === undefined ? undefined : `deb [signed-by=${KEYRING}] ${await mirror()} ${suite} main\n`;
  const scratch = await mkdtemp(join(tmpdir(), "fractal-tree-apt-"));
  await mkdir(join(scratch, "lists/partial"), { recursive: true });
  const settings = [
    "APT::Sandbox::User=root", // apt then keeps the current user
    "Debug::NoLocking=true",
    `Dir::Cache=${scratch}`,
    `Dir::State::Lists=${scratch}/lists`,
  ];
  if (source !== undefined) {
    await writeFile(join(scratch, "suite.list"), source);
    settings.push(`Dir::Etc::SourceList=${scratch}/suite.list`, "Dir::Etc::SourceParts=-");
  }
  const options = ["-qq", ...settings.flatMap((setting) => ["-o", setting])];
  // One broken source fails the update, although the others may have the package.
  const updateFailure = await aptGet([...options, "update"]).then(
    () => undefined,
    (error: unknown) => error,
  );
  const command = suite === undefined ? ["install", "-dy", "--reinstall", "--no-install-recommends"] : ["download"];
  return {
    download: async (name, companions) => {
      const archives = join(scratch, `archives-${name}`);
      await mkdir(join(archives, "partial"), { recursive: true });
      const args = [
        ...options,
        "-o",
        `Dir::Cache::Archives=${archives}`,
        ...command,
        name,
        ...(companions ? [companions] : []),
      ];
      await aptGet(args, archives).catch((error: unknown) => Promise.reject(updateFailure ?? error));
      return (await readdir(archives)).filter((file) => file.endsWith(".deb")).map((file) => join(archives, file));
    },
    [Symbol.asyncDispose]: () => rm(scratch, { recursive: true, force: true }),
  };
}

/** The address of the archive that the system's release comes from. */
async function mirror(): Promise<string> {
  const filters = [`Release: ${systemRelease()}`, "Component: main"];
  const [first] = (await aptGet(["indextargets", "--no-release-info", "--format", "$(REPO_URI)", ...filters])).split(
    "\n",
  );
  if (!first) throw new Error("apt has no Debian archive among its sources");
  return first;
}

async function aptGet(args: readonly string[], cwd?: string): Promise<string> {
  const env = { ...process.env, LC_ALL: "C" };
  try {
    return (await promisify(execFile)("apt-get", args, { cwd, env, timeout: APT_LIMIT_MS })).stdout;
  } catch (cause) {
    // A mirror's address can contain a password, so the cause is left out.
    const said = /^E: (.*)/m.exec(String(cause))?.[1]?.replaceAll(/\/\/[^/\s]*@/g, "//");
    // oxlint-disable-next-line preserve-caught-error
    throw new Error(`apt-get failed: ${said ?? "it did not finish"}`);
  }
}
