/** Data that a release stored opens whole, and its unfinished work can be finished. */
import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { globSync } from "tinyglobby";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { sized } from "../support/sample.js";
import type { Release } from "./entry-points.js";
import { stopPostgres } from "./postgres-dumps.js";
import { loadRelease, RECORDED } from "./releases.js";
import {
  ACTOR_FORMATS,
  dataFolder,
  originOf,
  STORED_FORMATS,
  type StoredFormat,
  type StoredSample,
} from "./stored/stored-formats.js";
import { ADDITION_FORMATS } from "./stored/stored-additions.js";
import { ASK_FORMATS } from "./stored/stored-asks.js";
import { BACKLOG_FORMATS } from "./stored/stored-backlog.js";
import { CHECKPOINT_FORMATS, CHECKPOINT_MARK_FORMATS } from "./stored/stored-checkpoints.js";
import { BUFFER_FORMATS, STEP_BUFFER_FORMATS } from "./stored/stored-buffers.js";
import { CONFINED_TASK_FORMATS } from "./stored/stored-confined-tasks.js";
import { CREATE_OPTION_FORMATS } from "./stored/stored-create-option.js";
import { DUE_TIME_FORMATS } from "./stored/stored-due-times.js";
import { ENQUEUE_FORMATS } from "./stored/stored-enqueues.js";
import { HANDOFF_FORMATS } from "./stored/stored-handoffs.js";
import { HISTORY_FORMATS } from "./stored/stored-history.js";
import { IGNORED_EVENT_FORMATS } from "./stored/stored-ignored-events.js";
import { INHERITED_KEY_FORMATS } from "./stored/stored-inherited-keys.js";
import { KEPT_KEY_FORMATS } from "./stored/stored-kept-keys.js";
import { LINK_CHANGE_FORMATS } from "./stored/stored-link-changes.js";
import { LINK_FORMATS } from "./stored/stored-links.js";
import { RECORD_FORMATS } from "./stored/stored-records.js";
import { RECOVERY_FORMATS } from "./stored/stored-recoveries.js";
import { RETRY_FORMATS } from "./stored/stored-retries.js";
import { ROLLBACK_SAMPLES } from "./stored/stored-rollbacks.js";
import { IMMEDIATE_TAKEOVER_FORMATS, TAKEOVER_FORMATS } from "./stored/stored-takeovers.js";
import { CREATION_FORMATS, TRANSACTION_FORMATS } from "./stored/stored-transactions.js";
import { TYPED_VALUE_FORMATS } from "./stored/stored-typed-values.js";
import { UPGRADE_SAMPLES } from "./stored/stored-upgrades.js";
import { QUEUED_RUN_FORMATS } from "./stored/stored-queued-runs.js";
import { WITHDRAWAL_FORMATS } from "./stored/stored-withdrawals.js";

const FROZEN = fileURLToPath(new URL("frozen", import.meta.url));
const FROZEN_ACTORS = fileURLToPath(new URL("frozen-actors", import.meta.url));
const FROZEN_ADDITIONS = fileURLToPath(new URL("frozen-additions", import.meta.url));
const FROZEN_ASKS = fileURLToPath(new URL("frozen-asks", import.meta.url));
const FROZEN_BACKLOG = fileURLToPath(new URL("frozen-backlog", import.meta.url));
const FROZEN_CONFINED_TASKS = fileURLToPath(new URL("frozen-confined-tasks", import.meta.url));
const FROZEN_CREATE_OPTION = fileURLToPath(new URL("frozen-create-option", import.meta.url));
const FROZEN_CREATIONS = fileURLToPath(new URL("frozen-creations", import.meta.url));
const FROZEN_QUEUED_RUNS = fileURLToPath(new URL("frozen-queued-runs", import.meta.url));
const FROZEN_WITHDRAWALS = fileURLToPath(new URL("frozen-withdrawals", import.meta.url));
const FROZEN_DUE_TIMES = fileURLToPath(new URL("frozen-due-times", import.meta.url));
const FROZEN_ENQUEUES = fileURLToPath(new URL("frozen-enqueues", import.meta.url));
const FROZEN_HISTORY = fileURLToPath(new URL("frozen-history", import.meta.url));
const FROZEN_HANDOFFS = fileURLToPath(new URL("frozen-handoffs", import.meta.url));
const FROZEN_IGNORED_EVENTS = fileURLToPath(new URL("frozen-ignored-events", import.meta.url));
const FROZEN_LINK_CHANGES = fileURLToPath(new URL("frozen-link-changes", import.meta.url));
const FROZEN_LINKS = fileURLToPath(new URL("frozen-links", import.meta.url));
const FROZEN_RECORDS = fileURLToPath(new URL("frozen-records", import.meta.url));
const FROZEN_RECOVERIES = fileURLToPath(new URL("frozen-recoveries", import.meta.url));
const FROZEN_RETRIES = fileURLToPath(new URL("frozen-retries", import.meta.url));
const FROZEN_BUFFERS = fileURLToPath(new URL("frozen-buffers", import.meta.url));
const FROZEN_STEP_BUFFERS = fileURLToPath(new URL("frozen-step-buffers", import.meta.url));
const FROZEN_INHERITED_KEYS = fileURLToPath(new URL("frozen-inherited-keys", import.meta.url));
const FROZEN_KEPT_KEYS = fileURLToPath(new URL("frozen-kept-keys", import.meta.url));
const FROZEN_TAKEOVERS = fileURLToPath(new URL("frozen-takeovers", import.meta.url));
const FROZEN_TRANSACTIONS = fileURLToPath(new URL("frozen-transactions", import.meta.url));
const FROZEN_MARKS = fileURLToPath(new URL("frozen-marked-values", import.meta.url));
const FROZEN_CHECKPOINTS = fileURLToPath(new URL("frozen-checkpoints", import.meta.url));
const FROZEN_TYPED_VALUES = fileURLToPath(new URL("frozen-typed-values", import.meta.url));

let current: Release;
beforeAll(async () => void (current = await loadRelease("current")));
afterAll(stopPostgres);

/** Finished tasks expire and delayed ones come due, so frozen data is read on the day when it was written. */
function setWallClock(ms: number): void {
  const { now } = Date;
  const offsetMs = ms - now();
  Date.now = () => now() + offsetMs;
  onTestFinished(() => void (Date.now = now));
}

async function checkArchive(format: StoredSample, archive: string): Promise<void> {
  await using data = await dataFolder();
  await promisify(execFile)("tar", ["-xzf", archive, "-C", data.path]);
  const origin = await originOf(data.path);
  setWallClock(origin.atMs + (format.checkAfterMs ?? 0));
  await format.check(current, data.path, origin.folder);
}

/** This shows that `npm run compat:freeze` can record the build, and that the next release can be checked against it. */
async function checkOwnData(format: StoredFormat): Promise<void> {
  await using data = await dataFolder();
  await format.write(current, data.path);
  setWallClock(Date.now() + (format.checkAfterMs ?? 0));
  await format.check(current, data.path, data.path);
}

test("the list of recorded releases is complete", () => {
  expect(RECORDED.toSorted()).toEqual(readdirSync(FROZEN).toSorted());
});

describe.for(Object.entries(STORED_FORMATS))("%s", ([name, format]) => {
  const releases = RECORDED.filter((each) => existsSync(join(FROZEN, each, `${name}.tar.gz`)));
  const oldestAndNewest = releases.filter((each) => each === releases[0] || each === releases.at(-1));

  test.for(sized({ sample: oldestAndNewest, whole: releases }))(
    "opens whole as release %s stored it",
    async (release) => {
      await expect(checkArchive(format, join(FROZEN, release, `${name}.tar.gz`))).resolves.toBeUndefined();
    },
  );
});

test.for(Object.entries(STORED_FORMATS))("%s opens whole as this build stores it", async ([, format]) => {
  await expect(checkOwnData(format)).resolves.toBeUndefined();
});

describe.for(Object.entries(ACTOR_FORMATS))("actors in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_ACTORS))("continue from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_ACTORS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(BACKLOG_FORMATS))("a task backlog in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_BACKLOG))("continues from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_BACKLOG, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(RETRY_FORMATS))("retries in a backlog in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_RETRIES))("continue from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_RETRIES, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(RECORD_FORMATS))("records and tasks from SQL in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_RECORDS))("are read from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_RECORDS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(HISTORY_FORMATS))("histories in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_HISTORY))("continue from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_HISTORY, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(HANDOFF_FORMATS))("actors that wait for tasks and runs in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_HANDOFFS))("continue from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_HANDOFFS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(TRANSACTION_FORMATS))("posts and signals in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_TRANSACTIONS))("are applied from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_TRANSACTIONS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(CREATION_FORMATS))("creations of actors in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_CREATIONS))("are applied from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_CREATIONS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(CREATE_OPTION_FORMATS))("events with the option create in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_CREATE_OPTION))("are applied from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_CREATE_OPTION, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(ASK_FORMATS))("open asks in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_ASKS))("end from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_ASKS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(ENQUEUE_FORMATS))("enqueued tasks in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_ENQUEUES))("are created once from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_ENQUEUES, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(ADDITION_FORMATS))("fields without a version in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_ADDITIONS))("are read from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_ADDITIONS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(RECOVERY_FORMATS))("%s work", ([kind, format]) => {
  test.for(readdirSync(FROZEN_RECOVERIES))("is recovered from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_RECOVERIES, name, `${kind}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(IGNORED_EVENT_FORMATS))("ignored events in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_IGNORED_EVENTS))("are marked in the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_IGNORED_EVENTS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(DUE_TIME_FORMATS))(
  "snoozed, rescheduled and rate-limited tasks in %s",
  ([engine, format]) => {
    test.for(readdirSync(FROZEN_DUE_TIMES))("run in their turn from the frozen %s", async (name) => {
      await expect(checkArchive(format, join(FROZEN_DUE_TIMES, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
    });
  },
);

describe.for(Object.entries(BUFFER_FORMATS))("Buffers in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_BUFFERS))("come back from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_BUFFERS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(STEP_BUFFER_FORMATS))("Buffers in a step's task in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_STEP_BUFFERS))("reach the worker from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_STEP_BUFFERS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(KEPT_KEY_FORMATS))("kept keys in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_KEPT_KEYS))("reach the child from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_KEPT_KEYS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(INHERITED_KEY_FORMATS))("inherited keys in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_INHERITED_KEYS))("are used from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_INHERITED_KEYS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(TYPED_VALUE_FORMATS))("runs with dates, bytes and bigints in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_TYPED_VALUES))("continue from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_TYPED_VALUES, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });

  test("continue as this build stores them", async () => {
    await expect(checkOwnData(format)).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(CHECKPOINT_FORMATS))("tasks with checkpoints and wakes in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_CHECKPOINTS))("continue from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_CHECKPOINTS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(CHECKPOINT_MARK_FORMATS))("checkpoints with marks in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_MARKS))("give their Buffers and errors back from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_MARKS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(TAKEOVER_FORMATS))("the work of the %s root", ([kind, format]) => {
  test.for(readdirSync(FROZEN_TAKEOVERS))("continues from the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_TAKEOVERS, name, `${kind}.tar.gz`))).resolves.toBeUndefined();
  });
});

test.for(Object.entries(IMMEDIATE_TAKEOVER_FORMATS))(
  "the work of the %s root continues at once as this build stores it",
  async ([, format]) => {
    await expect(checkOwnData(format)).resolves.toBeUndefined();
  },
);

describe.for(Object.entries(QUEUED_RUN_FORMATS))("queued runs in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_QUEUED_RUNS))("keep their order in the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_QUEUED_RUNS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(WITHDRAWAL_FORMATS))("a withdrawn task and a failed group in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_WITHDRAWALS))("keep their causes in the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_WITHDRAWALS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(LINK_FORMATS))("linked tasks in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_LINKS))("are finished or withdrawn in the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_LINKS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(LINK_CHANGE_FORMATS))("%s linked tasks", ([kind, format]) => {
  test.for(readdirSync(FROZEN_LINK_CHANGES))("are recognized in the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_LINK_CHANGES, name, `${kind}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for(Object.entries(CONFINED_TASK_FORMATS))("a confined child's tasks in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN_CONFINED_TASKS))("count against its quota in the frozen %s", async (name) => {
    await expect(checkArchive(format, join(FROZEN_CONFINED_TASKS, name, `${engine}.tar.gz`))).resolves.toBeUndefined();
  });
});

describe.for([
  { folder: "frozen-upgrades", samples: UPGRADE_SAMPLES },
  { folder: "frozen-rollbacks", samples: ROLLBACK_SAMPLES },
])("$folder", ({ folder, samples }) => {
  const cwd = join(import.meta.dirname, folder);
  const archives = globSync("*/*.tar.gz", { cwd }).map((file) => ({
    release: dirname(file),
    name: basename(file, ".tar.gz"),
    path: join(cwd, file),
  }));

  test("has an archive for each check", () => {
    expect(new Set(archives.map(({ name }) => name))).toEqual(new Set(Object.keys(samples)));
  });

  test.for(archives)("$name continues as release $release left it", async ({ name, path }) => {
    const stored = samples[name] ?? expect.fail("the archive has no check");
    await expect(checkArchive(stored, path)).resolves.toBeUndefined();
  });
});
