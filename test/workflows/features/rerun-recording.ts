/**
 * Records what re-runs list, send and store, for a file snapshot. A changed key can repeat a payment, and a process of
 * another release may continue the run. So accept a new snapshot only for an intended change of what is stored.
 * That takes `TEST_WHOLE=1`.
 *
 * An entry begins with a digest of every version of the step records, in the run and its children, with the order of
 * their fields. Each attempt appears as `step@run.token`, where `run` numbers the runs that its key can name.
 * The end of the text shows the distinct records that pass a key on.
 */
import { createHash } from "node:crypto";
import type { RerunDifference, Workflows } from "../../../src/workflows.js";

/** These values contain times, random ids or paths of source files. Only their place in the record is compared. */
const VARYING_FIELDS = /^(.*Ms|result|stack|message)$/;

export class RerunRecording {
  readonly #entries: string[] = [];
  readonly #keyedRecords = new Set<string>();
  #events: string[] = [];
  #runIds: string[] = [];

  attempted(stepId: string, key: string): void {
    const runId = key.slice(0, key.lastIndexOf(`/${stepId}/`));
    if (!this.#runIds.includes(runId)) this.#runIds.push(runId);
    this.#events.push(`${stepId}@${this.#runIds.indexOf(runId)}.${key.split(".").at(-1)}`);
  }

  previewed({ mayTakeEffectTwice = [], keptKeys = [] }: RerunDifference): void {
    this.#events.push(`| twice(${mayTakeEffectTwice.join(" ")}) kept(${keptKeys.join(" ")})`);
  }

  /** Closes the entry of a run that has ended. */
  async ended(flows: Workflows, id: string, title: string): Promise<void> {
    const records = await storedRecordsOf(flows, id);
    for (const record of records) if (/"status":"pending".*(oken|Keys)"/.test(record)) this.#keyedRecords.add(record);
    const digest = createHash("sha256").update(records.join("\n")).digest("hex").slice(0, 8);
    this.#entries.push(`${digest} ${title}: ${this.#events.join(" ")}`);
    this.#events = [];
    this.#runIds = [];
  }

  get text(): string {
    return [...this.#entries, "", ...[...this.#keyedRecords].toSorted(), ""].join("\n");
  }
}

async function storedRecordsOf(flows: Workflows, id: string): Promise<readonly string[]> {
  const changes = await flows.history(id);
  const records = changes
    .flatMap(({ steps, plan }): readonly object[] => (plan === undefined ? steps : [{ format: plan.format }, ...steps]))
    .map((record) => JSON.stringify(record, (name, value: unknown) => (VARYING_FIELDS.test(name) ? 0 : value)));
  const children = await flows.list({ parent: id });
  for (const child of children.toSorted((one, other) => one.createdMs - other.createdMs))
    records.push(...(await storedRecordsOf(flows, child.id)));
  return records;
}
