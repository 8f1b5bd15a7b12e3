/** Reads what the application has stored after the faults, through the API of one replica. */
import type { App } from "fractal-tree/app";
import { account, ACTORS, job, ledger } from "./application.js";
import { type AppRecord, idsOf, type Outcome, type Stored } from "./records.js";

export async function readStored(app: App, records: readonly AppRecord[]): Promise<Stored> {
  const idsIn = async (kind: typeof account | typeof ledger): Promise<string[]> => {
    const views = await Promise.all(ACTORS.map((id) => app.actors.of(kind).get(id)));
    return views.flatMap((view) => view?.context.ids ?? []);
  };
  const readTask = async (id: string): Promise<Outcome | null> => {
    const task = await app.tasks.get(job, id);
    return task && { state: task.state, value: task.result };
  };
  const readRun = async (id: string): Promise<Outcome | null> => {
    try {
      const { status, output } = await app.workflows.get(id);
      return { state: status, value: output };
    } catch (error) {
      if ((error as { readonly code?: unknown }).code === "WORKFLOW_NOT_FOUND") return null;
      throw error;
    }
  };
  return {
    events: await idsIn(account),
    notes: await idsIn(ledger),
    tasks: await outcomesOf(idsOf(records, "submitted", "task"), readTask),
    runs: await outcomesOf(idsOf(records, "submitted", "run"), readRun),
  };
}

async function outcomesOf(
  ids: readonly string[],
  read: (id: string) => Promise<Outcome | null>,
): Promise<Record<string, Outcome>> {
  const outcomes: Record<string, Outcome> = {};
  for (const id of ids) {
    const outcome = await read(id);
    if (outcome !== null) outcomes[id] = outcome;
  }
  return outcomes;
}
