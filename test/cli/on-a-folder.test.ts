/** The commands that cannot reach an application on a folder say what to do instead. */
import { afterEach, expect, test, vi } from "vitest";
import { SECTIONS } from "../../src/cli/commands.js";

const COMMANDS = new Map(Object.values(SECTIONS).flatMap((commands) => Object.entries(commands)));
const LINES = [
  "dashboard",
  "explain actor order o-1",
  "actor list order",
  "task list",
  "run list",
  "schedule list",
  "group list",
  "site close hq.s1",
  "doctor",
  "top",
  "tree",
  "watch",
  "call shop",
  "hold run r-1",
  "machine list",
  "inspect",
];

async function run(line: string): Promise<number | undefined> {
  const [name = "", ...args] = line.split(" ");
  const command = await COMMANDS.get(name)?.load();
  return command?.(args);
}

process.stdout.setMaxListeners(0); // each command adds a listener for the rest of its process
afterEach(() => vi.unstubAllEnvs());

test.each([
  ...LINES.map((line) => [line, /on a folder.*app\.actors.*dashboard\(app\.node.*backup and restore/s] as const),
  ["migrate", /no tables to migrate/] as const,
])("%s gives advice however the folder is named", async (line, advice) => {
  await expect(run(`${line} --storage file:./data`)).rejects.toThrow(advice);
  await expect(run(`${line} --dir ./data`)).rejects.toThrow(advice);
  vi.stubEnv("FRACTAL_TREE_STORAGE", "file:./data");
  await expect(run(line)).rejects.toThrow(advice);
});

test.each(["task list", "doctor"])("%s asks for --storage first if nothing names an application", async (line) => {
  vi.stubEnv("FRACTAL_TREE_STORAGE", "").stubEnv("FRACTAL_TREE_NAME", "");
  await expect(run(line)).rejects.toThrow(/^--storage .* is missing.*--tree/);
});
