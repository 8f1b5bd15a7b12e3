/** `fractal-tree actor history` */
import { WrongStateError } from "../../errors.js";
import type { Read } from "../../observe/model.js";
import { read } from "./list-page.js";
import { type Columns, printList } from "./subcommands.js";
import { type Visit, wholeNumber } from "./visit.js";

type Entry = Read<"actorHistory">["items"][number];

interface Flags {
  readonly json?: boolean | undefined;
  readonly after?: string | undefined;
  readonly previous?: string | undefined;
}

/** Characters of an event's data in the table. */
const DATA_LENGTH_MAX = 200;

const COLUMNS: Columns<Entry> = {
  REVISION: ({ revision }) => revision,
  AT: ({ atMs }) => new Date(atMs).toISOString(),
  SOURCE: ({ source }) => source,
  EVENT: ({ event }) => event,
  STATE: ({ state }) => state,
  DATA: dataText,
};

/** @throws UsageError */
export function historyRange({ after = "0", previous = "0" }: Flags, usage: string) {
  return { after: wholeNumber("after", after, usage), previous: wholeNumber("previous", previous, usage) };
}

export function printHistory(
  here: Visit,
  output: Pick<Flags, "json"> & { readonly limit: number },
  query: { readonly kind: string; readonly id: string } & ReturnType<typeof historyRange>,
): Promise<void> {
  let { after } = query;
  const nextPage = async (range: { readonly offset: number; readonly limit: number }) => {
    const { items, next } = await read(here, "actorHistory", { ...query, after, limit: range.limit });
    if (items.length === 0 && range.offset === 0) await assertExists(here, query);
    after = next ?? after;
    return { ...range, items, hasMore: next !== null, total: null };
  };
  return printList(output, nextPage, COLUMNS);
}

/** An empty table must not hide a mistyped id. A deleted actor counts if its history is kept. */
async function assertExists(
  here: Visit,
  { kind, id, previous }: { readonly kind: string; readonly id: string; readonly previous: number },
): Promise<void> {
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
