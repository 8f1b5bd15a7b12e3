/** One process of the application's chaos run: a replica, which also makes calls and acts for the operator. */
import { setTimeout as sleep } from "node:timers/promises";
import { type App, startApp, stopOnSignals } from "fractal-tree/app";
import { seededRandom } from "fractal-tree/testing";
import { ProcessJournal, readJournals } from "../process-journal.js";
import { account, ACTORS, type Host, hostedBy, ledger } from "./application.js";
import { Caller } from "./caller.js";
import { startCheckpointLoad, wakeRemaining } from "./loads/checkpoint-load.js";
import { startCloudLoad, untilAllServe } from "./loads/cloud-load.js";
import { startHungLoad } from "./loads/hung-load.js";
import { startLiveLoad } from "./loads/live-load.js";
import { startImportLoad } from "./loads/import-load.js";
import { beat, probe, sendBurst, startLoad } from "./load.js";
import { lookAtSettings, operate } from "./operator.js";
import type { AppPlan, Release } from "./plan.js";
import { Pod } from "./pod.js";
import { payDuringCut, startPurchaseLoad } from "./loads/purchase-load.js";
import { purchaseKind } from "./purchase.js";
import type { Action, AppEvent } from "./records.js";
import { startRoomLoad } from "./loads/room-load.js";
import { sendLargeEvents, startServiceLoad, untilServing } from "./loads/service-load.js";
import { readStored } from "./stored.js";
import { createBlocking, startTaskLoad } from "./loads/task-load.js";

export interface ReplicaSettings {
  /** Unlike that of any other process of the run. */
  readonly id: string;
  readonly plan: AppPlan;
  /** Null for a web replica. */
  readonly release: Release | null;
  /** The seed of its calls. */
  readonly seed: number;
  readonly storage: string;
  readonly listenUrl?: string;
  readonly nats: string | undefined;
  /** Where the journals are. */
  readonly folder: string;
}

export type Command = keyof typeof COMMANDS | Action;

export interface Answer {
  /** Repeats the number of the request. The answer with the number 0 says that the replica has started. */
  readonly number: number;
  readonly value?: unknown;
  readonly error?: string;
}

/** How long a deploy waits for the replica's own calls. It is short, so that a stop meets running work. */
const DRAIN_MS = 200;
const LOOK_MS = 2_500;
/** How long an iteration of the event loop takes in an overloaded pod, and in a busy one. */
const LAG_MS = 300;
const SLIGHT_LAG_MS = 100;

process.on("disconnect", () => process.exit());

const { id, plan, release, seed, storage, listenUrl, nats, folder } = JSON.parse(
  process.argv[2] ?? "",
) as ReplicaSettings;
const journal = new ProcessJournal<AppEvent>(folder, id);
const host: Host = { id, plan, journal, purchase: purchaseKind(journal), app: () => app };

function log(fields: object, message: string, level?: "warn" | "error"): void {
  const { event = "", err } = fields as { readonly event?: string; readonly err?: { readonly code?: string } };
  journal.write({
    type: "logged",
    event,
    message,
    ...(level && { level }),
    ...(err?.code !== undefined && { code: err.code }),
  });
}

const pod = new Pod();
const app: App = await startApp({
  name: "shop",
  storage: plan.hasOwnPool === true ? pod.poolFor(storage) : storage,
  ...(listenUrl !== undefined && { listenUrl }),
  nats,
  failoverMs: plan.failoverMs,
  // So short that a stop aborts the long handlers.
  ...(plan.hasOnlyDeploys !== true && { shutdownTimeoutMs: plan.failoverMs }),
  ...(release && hostedBy(host, release)),
  logger: {
    debug: () => {},
    info: (fields, message) => log(fields, message),
    warn: (fields, message) => log(fields, message, "warn"),
    error: (fields, message) => log(fields, message, "error"),
  },
});
const caller = new Caller(host, storage, seededRandom(seed));

const COMMANDS = {
  createActors: async () => {
    await Promise.all(ACTORS.map((actor) => caller.repeat(() => app.actors.of(account).create(actor))));
    await Promise.all(ACTORS.map((actor) => caller.repeat(() => app.actors.of(ledger).create(actor))));
  },
  startLoad: () => {
    startLoad(caller);
    startTaskLoad(caller);
    if (plan.hasOnlyDeploys !== true) startHungLoad(caller);
    startPurchaseLoad(caller);
    startLiveLoad(caller, id);
    startCheckpointLoad(caller);
    startImportLoad(caller);
    startRoomLoad(caller, id);
    if (plan.hosts !== undefined) startServiceLoad(caller, id);
    if (plan.isCloud === true) startCloudLoad(caller, id);
    void caller.every(LOOK_MS, () => lookAtSettings(caller));
  },
  payDuringCut: () => payDuringCut(caller),
  sendBurst: () => caller.track(sendBurst(caller)),
  stopLoad: () => caller.stop(),
  probe: async () => {
    await probe(caller);
    if (plan.hosts !== undefined) await untilServing(caller, id);
    if (plan.isCloud === true) await untilAllServe(caller);
  },
  lag: () => pod.lag(LAG_MS),
  lagSlightly: () => pod.lag(SLIGHT_LAG_MS),
  stopLag: () => pod.stopLag(),
  withholdPassword: () => {
    pod.hasPassword = false;
  },
  providePassword: () => {
    pod.hasPassword = true;
  },
  startProgram: async () => {
    const { executable } = await import("fractal-tree");
    await app.node.startChild({ id: "program", start: executable("sleep", ["3600"]) });
  },
  sendLargeEvents: () => caller.track(sendLargeEvents(caller)),
  block: () => caller.track(createBlocking(caller)),
  lookAtSettings: () => caller.track(lookAtSettings(caller)),
  wakeRemaining: () => wakeRemaining(caller, readJournals<AppEvent>(folder)),
  readStored: () => caller.repeat(() => readStored(caller, readJournals<AppEvent>(folder))),
};

async function obey(command: Command): Promise<unknown> {
  if (command in COMMANDS) return await COMMANDS[command as keyof typeof COMMANDS]();
  return await caller.track(operate(caller, command as Action));
}

function answer(message: Answer): void {
  process.send?.(message);
}

process.on("message", ({ number, command }: { number: number; command: Command }) => {
  obey(command).then(
    (value) => answer({ number, value }),
    (error: unknown) => answer({ number, error: String(error) }),
  );
});
stopOnSignals(app, { before: () => Promise.race([caller.stop(), sleep(DRAIN_MS)]).then(() => caller.abandon()) });
void beat(caller, id);
answer({ number: 0 });
process.exit((await app.ended) === "stopped" ? 0 : 1);
