/** Reads what the application has stored after the faults, through the API of one replica and with SQL. */
import type { App } from "fractal-tree/app";
import { queryOnce } from "../../support/postgres-replica.js";
import { account, ACTORS, job, ledger } from "./application.js";
import { type AppRecord, idsOf, type Outcome, type Stored } from "./records.js";

const BACKLOG_ROWS = "select from fractal_tree.task_backlog union all select from fractal_tree.task_inbox";

export async function readStored(app: App, connectionString: string, records: readonly AppRecord[]): Promise<Stored> {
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
  const commits = await queryOnce<{ id: string }>({ connectionString }, "select id from commits");
  const rows = await queryOnce({ connectionString }, BACKLOG_ROWS);
  return {
    committed: commits.map(({ id }) => id),
    backlog: { counted: (await app.tasks.stats()).backlog ?? 0, rows: rows.length },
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
