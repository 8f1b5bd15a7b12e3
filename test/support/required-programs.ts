/** The programs that `npm test` needs besides Node: where to look for each, and how to get it. */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { type DebianPackage, unpack } from "./servers/debian-package.js";
import { allOnPath, isExecutable, onPath } from "./servers/executables.js";
import { IS_WINDOWS } from "./platform.js";

interface Program {
  readonly debian: DebianPackage;
  /** None if it is part of macOS, or if Homebrew lacks it. */
  readonly homebrew?: string;
  /** The environment variable that overrides the search, and what it holds. */
  readonly variable?: readonly [name: string, meaning: string];
  readonly search: () => string | undefined;
}

const CHROMIUM_NAMES = ["chromium", "google-chrome", "chromium-browser"];
const CHROMIUM_ON_MACOS = ["Chromium", "Google Chrome"].map((app) => `/Applications/${app}.app/Contents/MacOS/${app}`);

/** Debian and Homebrew keep PostgreSQL's server programs off the PATH, in a folder for each version. */
const POSTGRES_PARENTS = ["/usr/lib/postgresql", "/opt/homebrew/opt", "/usr/local/opt"];

/** Chromium crashes on a system without fonts. */
const FONTS = `<fontconfig>
  <dir>/usr/share/fonts</dir>
  <dir prefix="relative">usr/share/fonts</dir>
  <cachedir prefix="xdg">fontconfig</cachedir>
</fontconfig>`;

/** Holds, as JSON, why each missing program could not be unpacked, so that workers and their children do not try again. */
const FAILURES_VARIABLE = "TEST_MISSING_PROGRAMS";

export const NATS_SERVER_PACKAGE: DebianPackage = { name: "nats-server", programs: ["usr/*bin/nats-server"] };

const PROGRAMS = {
  "nats-server": {
    debian: NATS_SERVER_PACKAGE,
    homebrew: "nats-server",
    variable: ["NATS_SERVER", "its path"],
    search: () => onPath("nats-server"),
  },
  PostgreSQL: {
    debian: {
      name: "postgresql",
      companions: "?installed ?name(^postgresql-client-[0-9]+$)",
      programs: ["postgres", "initdb", "psql", "pg_dump"].map((name) => `usr/lib/postgresql/*/bin/${name}`),
    },
    homebrew: "postgresql@17",
    variable: ["POSTGRES_BIN", "the folder that contains initdb"],
    search: searchPostgres,
  },
  PgBouncer: {
    debian: { name: "pgbouncer", programs: ["usr/sbin/pgbouncer"] },
    homebrew: "pgbouncer",
    search: () => onPath("pgbouncer"),
  },
  Chromium: {
    debian: {
      name: "chromium",
      programs: ["usr/lib/chromium/chromium"],
      paths: { FONTCONFIG_FILE: "fonts.conf" },
      extraFiles: { "fonts.conf": FONTS },
    },
    homebrew: "--cask google-chrome",
    variable: ["CHROMIUM", "the path of Chromium or Chrome"],
    search: () => CHROMIUM_NAMES.map(onPath).find(Boolean) ?? CHROMIUM_ON_MACOS.find(isExecutable),
  },
  tmux: {
    debian: { name: "tmux", programs: ["usr/bin/tmux"], probe: "-V" },
    homebrew: "tmux",
    search: () => onPath("tmux"),
  },
  BusyBox: {
    debian: { name: "busybox", programs: ["bin/busybox", "usr/bin/busybox"], probe: "--help" },
    search: () => onPath("busybox"),
  },
  git: {
    debian: {
      name: "git",
      programs: ["usr/bin/git"],
      paths: { GIT_EXEC_PATH: "usr/lib/git-core", GIT_TEMPLATE_DIR: "usr/share/git-core/templates" },
    },
    homebrew: "git",
    search: () => onPath("git"),
  },
  openssl: {
    debian: {
      name: "openssl",
      programs: ["usr/bin/openssl"],
      probe: "version",
      paths: { OPENSSL_CONF: "etc/ssl/openssl.cnf" },
    },
    homebrew: "openssl@3",
    search: () => onPath("openssl"),
  },
  "Python with msgpack": {
    debian: {
      name: "python3-msgpack",
      companions: "?installed ?name(^python3[.0-9]*-minimal$)",
      programs: ["usr/bin/python3"],
      paths: { PYTHONPATH: "usr/lib/python3/dist-packages" },
    },
    variable: ["PYTHON_WITH_MSGPACK", "a Python that can import msgpack"],
    search: () => allOnPath("python3").find((python) => spawnSync(python, ["-c", "import msgpack"]).status === 0),
  },
  ps: { debian: { name: "procps", programs: ["bin/ps", "usr/bin/ps"] }, search: () => onPath("ps") },
} satisfies Record<string, Program>;

export type ProgramName = keyof typeof PROGRAMS;

const NAMES = Object.keys(PROGRAMS) as readonly ProgramName[];

/** Why the tests cannot use a program on this platform, even if it is installed. */
const UNUSABLE: Partial<Record<ProgramName, string>> = IS_WINDOWS
  ? { PostgreSQL: "its tests need POSIX sockets and signals", ps: "its tests need a POSIX ps" }
  : {};

function searchPostgres(): string | undefined {
  const initdb = onPath("initdb");
  const folders = [...(initdb === undefined ? [] : [dirname(realpathSync(initdb))]), ...versionedPostgresFolders()];
  // A client-only package can have initdb without the server.
  return folders.find((folder) => ["initdb", "postgres"].every((name) => isExecutable(join(folder, name))));
}

/** Newest first. */
function versionedPostgresFolders(): readonly string[] {
  return POSTGRES_PARENTS.filter((parent) => existsSync(parent)).flatMap((parent) =>
    readdirSync(parent)
      .toSorted((a, b) => b.localeCompare(a, "en", { numeric: true }))
      .map((name) => join(parent, name, "bin")),
  );
}

/** The program's path (for PostgreSQL, its folder), or undefined if it is not installed. */
export function findProgram(name: ProgramName): string | undefined {
  if (UNUSABLE[name] !== undefined) return undefined;
  const { variable, search }: Program = PROGRAMS[name];
  return (variable && process.env[variable[0]]) || search();
}

/** Unpacks those of the programs that are missing, where the system allows it. */
export async function providePrograms(names: readonly ProgramName[] = NAMES): Promise<void> {
  const missing = names.filter((name) => findProgram(name) === undefined && whyMissing(name) === undefined);
  if (missing.length === 0) return;
  const failures = await unpack(missing.map((name) => PROGRAMS[name].debian));
  const reasons = missing.map((name) => [name, failures.get(PROGRAMS[name].debian.name)]);
  process.env[FAILURES_VARIABLE] = JSON.stringify({ ...knownFailures(), ...Object.fromEntries(reasons) });
}

/** Why the program is unusable, or could not be unpacked if that was tried. */
export function whyMissing(name: ProgramName): string | undefined {
  return UNUSABLE[name] ?? knownFailures()[name];
}

function knownFailures(): Partial<Record<ProgramName, string>> {
  return JSON.parse(process.env[FAILURES_VARIABLE] || "{}") as Partial<Record<ProgramName, string>>;
}

/** Like `findProgram`, but unpacks a missing program. If it cannot, it rejects, which skips the test or suite. */
export async function requiredProgram(name: ProgramName): Promise<string> {
  await providePrograms([name]);
  return providedProgram(name);
}

/** `requiredProgram` for synchronous code in tests, where the global setup has already unpacked what it could. */
export function providedProgram(name: ProgramName): string {
  const found = findProgram(name);
  if (found !== undefined) return found;
  throw new Error(`${missingMessage(name)} (${whyMissing(name) ?? "not found"}).\n${installAdvice([name])}`);
}

function missingMessage(name: ProgramName): string {
  return `The required program ${name} is missing`;
}

/** The program whose absence caused the error. It goes by the message, which also survives a child process's output. */
export function missingProgramIn(error: unknown): ProgramName | undefined {
  if (typeof error !== "object" || error === null) return undefined;
  const { message, cause } = error as Partial<Error>;
  const named = NAMES.find((name) => String(message).includes(missingMessage(name)) && whyMissing(name) !== undefined);
  return named ?? missingProgramIn(cause);
}

export function installAdvice(names: readonly ProgramName[]): string {
  const programs: readonly Program[] = names.map((name) => PROGRAMS[name]);
  const brews = programs.flatMap(({ homebrew }) => (homebrew ? [`brew install ${homebrew}`] : []));
  return [
    `To install ${names.join(", ")}:`,
    `  Debian: sudo apt-get install ${programs.map(({ debian }) => debian.name).join(" ")}`,
    ...(brews.length > 0 ? [`  macOS:  ${brews.join(" && ")}`] : []),
    ...programs.flatMap(({ variable }) => (variable ? [`  If it is elsewhere, set ${variable.join(" to ")}.`] : [])),
  ].join("\n");
}
