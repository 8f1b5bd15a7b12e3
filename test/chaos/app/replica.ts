/** One process of the application's chaos run: a replica on PostgreSQL alone, which also makes calls. */
import { setTimeout as sleep } from "node:timers/promises";
import { startApp, stopOnSignals } from "fractal-tree/app";
import { ProcessJournal, readJournals } from "../process-journal.js";
import { account, ACTORS, hostedBy, ledger } from "./application.js";
import { Load } from "./load.js";
import type { AppEvent } from "./records.js";
import { readStored } from "./stored.js";

export interface ReplicaSettings {
  /** Unlike that of any other process of the run. */
  readonly id: string;
  readonly storage: string;
  readonly failoverMs: number;
  /** Where the journals are. */
  readonly folder: string;
}

export type Command = keyof typeof COMMANDS;

/** How long a deploy waits for the replica's own calls. It is short, so that a stop meets running work. */
const DRAIN_MS = 200;
/** Every task must still be there for the final count. */
const RETENTION = { endedMax: 1_000_000, endedMs: 86_400_000 };
/** So small that a burst of tasks reaches the backlog. */
const WINDOW_SIZE = 2;

process.on("disconnect", () => process.exit());

const { id, storage, failoverMs, folder } = JSON.parse(process.argv[2] ?? "") as ReplicaSettings;
const journal = new ProcessJournal<AppEvent>(folder, id);

function log(fields: object, message: string): void {
  journal.write({ type: "logged", event: (fields as { readonly event?: string }).event ?? "", message });
}

const app = await startApp({
  name: "shop",
  storage,
  failoverMs,
  ...hostedBy(id, journal),
  logger: { debug: () => {}, info: log, warn: log, error: log },
  parts: { services: { tasks: RETENTION }, backlog: { windowSize: WINDOW_SIZE } },
});
const load = new Load(app, id, journal, storage);

const COMMANDS = {
  createActors: async () => {
    await Promise.all(ACTORS.map((actor) => app.actors.of(account).create(actor)));
    await Promise.all(ACTORS.map((actor) => app.actors.of(ledger).create(actor)));
  },
  startLoad: () => load.start(),
  stopLoad: () => load.stop(),
  probe: () => load.probe(),
  readStored: () => readStored(app, storage, readJournals<AppEvent>(folder)),
};

process.on("message", async (command: Command) => process.send?.({ value: await COMMANDS[command]() }));
stopOnSignals(app, { before: () => Promise.race([load.stop(), sleep(DRAIN_MS)]).then(() => load.abandon()) });
process.send?.({});
process.exit((await app.ended) === "stopped" ? 0 : 1);
