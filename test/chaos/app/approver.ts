/**
 * A program beside the replicas, on PostgreSQL. It starts runs that wait for a signal, and sends each signal before its
 * deadline. It outlives every fault, so some signals are committed while no replica runs.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { connectApp } from "fractal-tree/app";
import { ProcessJournal } from "../process-journal.js";
import { sharedNowMs } from "../records.js";
import { APPROVAL_MS, type AppEvent } from "./records.js";

const PAUSE_MS = 500;

process.on("disconnect", () => process.exit());

const [storage = "", folder = ""] = process.argv.slice(2);
const journal = new ProcessJournal<AppEvent>(folder, "approver");
const { workflows } = await connectApp({ name: "shop", storage });

async function approve(id: string): Promise<void> {
  const calledMs = sharedNowMs();
  await workflows.start("approval", { id });
  await sleep((Math.random() * APPROVAL_MS * 2) / 3);
  await workflows.signal(id, "approved");
  journal.write({ type: "approved", id, calledMs });
}

// A call that a fault rejects has promised nothing.
for (let count = 1; ; count++, await sleep(PAUSE_MS)) approve(`approval-${count}`).catch(() => {});
