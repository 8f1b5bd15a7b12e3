/** The programs that `npm test` needs besides Node: where to look for each, and how to install it. */
import { existsSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { canInstall, installed, isExecutable, onPath } from "./debian-package.js";

interface Program {
  readonly debian: string;
  readonly homebrew: string;
  /** The environment variable that overrides the search, and what it holds. */
  readonly variable?: readonly [name: string, meaning: string];
  readonly search: () => string | undefined;
}

const CHROMIUM_NAMES = ["chromium", "google-chrome", "chromium-browser"];
const CHROMIUM_ON_MACOS = ["Chromium", "Google Chrome"].map((app) => `/Applications/${app}.app/Contents/MacOS/${app}`);

/** Debian and Homebrew keep PostgreSQL's server programs off the PATH, in a folder for each version. */
const POSTGRES_PARENTS = ["/usr/lib/postgresql", "/opt/homebrew/opt", "/usr/local/opt"];

const PROGRAMS = {
  "nats-server": {
    debian: "nats-server",
    homebrew: "nats-server",
    variable: ["NATS_SERVER", "its path"],
    search: () => onPath("nats-server"),
  },
  PostgreSQL: {
    debian: "postgresql",
    homebrew: "postgresql@17",
    variable: ["POSTGRES_BIN", "the folder that contains initdb"],
    search: searchPostgres,
  },
  Chromium: {
    debian: "chromium",
    homebrew: "--cask google-chrome",
    variable: ["CHROMIUM", "the path of Chromium or Chrome"],
    search: () => CHROMIUM_NAMES.map(onPath).find(Boolean) ?? CHROMIUM_ON_MACOS.find(isExecutable),
  },
  tmux: { debian: "tmux", homebrew: "tmux", search: () => onPath("tmux") },
  git: { debian: "git", homebrew: "git", search: () => onPath("git") },
  openssl: { debian: "openssl", homebrew: "openssl@3", search: () => onPath("openssl") },
} satisfies Record<string, Program>;

export type ProgramName = keyof typeof PROGRAMS;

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
  const { variable, search }: Program = PROGRAMS[name];
  return (variable && process.env[variable[0]]) || search();
}

/** Like `findProgram`, but installs a missing program if this is root on Debian, and otherwise rejects with advice. */
export async function requiredProgram(name: ProgramName): Promise<string> {
  return findProgram(name) ?? installed(PROGRAMS[name].debian, () => findProgram(name), installAdvice([name]));
}

export function installAdvice(names: readonly ProgramName[]): string {
  const programs: readonly Program[] = names.map((name) => PROGRAMS[name]);
  return [
    `Some tests need programs that were not found: ${names.join(", ")}. To install them:`,
    `  Debian: sudo apt-get install ${programs.map(({ debian }) => debian).join(" ")}`,
    `  macOS:  ${programs.map(({ homebrew }) => `brew install ${homebrew}`).join(" && ")}`,
    ...programs.flatMap(({ variable }) => (variable ? [`  If it is elsewhere, set ${variable.join(" to ")}.`] : [])),
    "`npm run test:fast` runs the tests that need no server or browser.",
  ].join("\n");
}

/** Vitest global setup: before the first test, names the missing programs that the tests cannot install themselves. */
export default function reportMissingPrograms(): void {
  if (canInstall()) return;
  const missing = (Object.keys(PROGRAMS) as ProgramName[]).filter((name) => findProgram(name) === undefined);
  if (missing.length > 0) console.warn(`\n${installAdvice(missing)}\n`);
}
