/** `fractal-tree actor history` */
import { WrongStateError } from "../../base/errors.js";
import type { Read } from "../../operations/observe/model.js";
import { read } from "./list-page.js";
import { type Columns, type ListOutput, printList } from "./subcommands.js";
import type { Visit } from "./visit.js";

type Entry = Read<"actorHistory">["items"][number];

interface Query {
  readonly kind: string;
  readonly id: string;
  readonly after: number;
  readonly previous: number;
}

/** Characters of an event's data in the table. */
const DATA_LENGTH_MAX = 200;

const COLUMNS: Columns<Entry> = {
  REVISION: ({ revision }) => revision,
  AT: ({ atMs }) => new Date(atMs).toISOString(),
  SOURCE: ({ source }) => source,
  EVENT: ({ event, isHandled }) => (isHandled === false ? `${event} (ignored)` : event),
  STATE: ({ state }) => state,
  DATA: dataText,
};

export function printHistory(here: Visit, output: ListOutput, query: Query): Promise<void> {
  return printList(output, COLUMNS, async ({ limit }, last) => {
    const { items, next } = await read(here, "actorHistory", { ...query, after: last?.revision ?? query.after, limit });
    if (items.length === 0 && last === undefined) await assertExists(here, query);
    return { items, hasMore: next !== null };
  });
}

/** An empty table must not hide a mistyped id. A deleted actor counts if its history is kept. */
async function assertExists(here: Visit, { kind, id, previous }: Query): Promise<void> {
  const { items } = await read(here, "actorHistory", { kind, id, previous, limit: 1 });
  if (items.length > 0) return;
  if (previous > 0) throw new WrongStateError(`${kind} ${id} has no history for --previous ${previous}`);
  await read(here, "actor", { kind, id }); // rejects an unknown id
}

function dataText({ data, omitted }: Entry): string {
  if (omitted !== null) return `(omitted: ${omitted})`;
  if (data === null || data.kind === "withheld") return "";
  const text = data.kind === "shown" ? JSON.stringify(data.value) : data.text;
  return text.length > DATA_LENGTH_MAX ? `${text.slice(0, DATA_LENGTH_MAX)}…` : text;
}
