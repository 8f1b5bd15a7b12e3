/** Bugs that the chaos run of an application must notice, and builds of the package that have them. */
import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { applyEdit, type Mutation } from "../../simulation/mutations/mutation.js";
import { compilePrograms, type Programs } from "../../support/programs.js";

const PACKAGE = fileURLToPath(new URL("../../..", import.meta.url));

interface AppMutation extends Pick<Mutation, "name" | "bug" | "edits"> {
  /** A part of the violation that a run must report. */
  readonly violation: string;
  /** The run that shows the bug, if a kill of the only replica does not. */
  readonly run?: { readonly seed: number; readonly faults: readonly string[] };
}

export const APP_MUTATIONS: readonly AppMutation[] = [
  {
    name: "forgotten-completions",
    bug: "The root confirms the end of a receipt and stores it ten seconds later, so a new root runs the task again.",
    violation: "ran again, although its result had reached the root",
    edits: [
      {
        file: "machines/tasks/ends.ts",
        find: "const FAILURES_MAX = 10;",
        replace: "const FAILURES_MAX = 10;\nexport const unstored = new Map<string, Ending>();",
      },
      {
        file: "machines/tasks/ends.ts",
        find: "  board.move(id, EVENTS[state]);",
        replace: `  if (state === "completed" && stand.state === "running" && task.type === "receipt") {
    unstored.set(id, { state, message, by, result });
    takeBack(board, task, {});
    return board.wakeAfter(board.alarmOf("due", id), 10_000);
  }
  board.move(id, EVENTS[state]);`,
      },
      {
        file: "machines/tasks/alarms.ts",
        find: 'import { becomeDue } from "./backlog/inbox-order.js";',
        replace: `import * as order from "./backlog/inbox-order.js";
import { unstored } from "./ends.js";
function becomeDue(board, task) {
  const { id } = task;
  return unstored.has(id) ? endTask(board, id, unstored.get(id)) : order.becomeDue(board, task);
}`,
      },
    ],
  },
  {
    name: "singleton-moves-on-closed-connections",
    bug: "A living replica loses its lease because its connections have closed.",
    violation: "the singleton ran on",
    // This seed chooses two workers and the longest leases.
    run: { seed: 8, faults: ["endSessionsOfSingleton"] },
    edits: [{ file: "src/root/host.ts", find: 'if (evidence === "exited")', replace: 'if (evidence !== "exiting")' }],
  },
  {
    name: "tokens-repeat-after-restore",
    bug: "A new root does not lift the fencing tokens to the clock, so a restored log issues old tokens again.",
    violation: "after the restore, the token",
    edits: [
      {
        file: "machines/log/record.ts",
        find: "Math.max(place.token, wholeMs * TOKENS_PER_MS)",
        replace: "place.token",
      },
    ],
  },
  {
    name: "large-checkpoints-unread",
    bug: "An attempt does not read the large checkpoints of its task.",
    violation: "the stored checkpoint large of",
    edits: [
      {
        file: "src/tasks/checkpoints/checkpoints.ts",
        find: "new Map(stored.map(",
        replace: "new Map(stored.filter(({ value }) => value.length <= 50_000).map(",
      },
    ],
  },
  {
    name: "checkpoints-by-position",
    bug: "An attempt gets the stored values by their position, and not by their names.",
    violation: "attempts saw two values",
    edits: [
      {
        file: "src/tasks/checkpoints/checkpoints.ts",
        find: "stored.get(name)",
        replace: "[...stored.values()].at(-1)",
      },
    ],
  },
  {
    name: "wake-misses-running-task",
    bug: "A wake that comes just before a snooze is forgotten.",
    violation: "was woken, but is delayed",
    edits: [{ file: "machines/tasks/wakes.ts", find: 'board.set("woken", id, true);', replace: "return WOKEN;" }],
  },
  {
    name: "checkpoints-outlive-task",
    bug: "Neither the worker nor the root removes the checkpoints of a completed task.",
    violation: "has left checkpoints behind",
    edits: [
      {
        file: "src/tasks/backlog/postgres-checkpoints.ts",
        find: "`delete from ${this.#table} where ${IS_OF_OWNER}`",
        replace: "`delete from ${this.#table} where ${IS_OF_OWNER} and false`",
      },
    ],
  },
];

/** Compiles the run's programs against a copy of the package that has the bug. */
export async function programsWith({ edits }: Pick<Mutation, "edits">): Promise<Programs> {
  const cache = join(PACKAGE, ".vitest-cache");
  await mkdir(cache, { recursive: true });
  const folder = await mkdtemp(join(cache, "mutant-"));
  try {
    for (const path of ["machines", "src", "package.json", "tsconfig.json"])
      await cp(join(PACKAGE, path), join(folder, path), { recursive: true });
    for (const edit of edits) {
      const file = join(folder, edit.file);
      await writeFile(file, applyEdit(await readFile(file, "utf8"), edit));
    }
    await promisify(execFile)(process.execPath, ["src/build.mjs"], { cwd: folder });
    return await compilePrograms(folder);
  } finally {
    await rm(folder, { recursive: true });
  }
}
