/** `fractal-tree actor history` */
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
    after = next ?? after;
    return { ...range, items, hasMore: next !== null, total: null };
  };
  return printList(output, nextPage, COLUMNS);
}

function dataText({ data, omitted }: Entry): string {
  if (omitted !== null) return `(omitted: ${omitted})`;
  if (data === null || data.kind === "withheld") return "";
  const text = data.kind === "shown" ? JSON.stringify(data.value) : data.text;
  return text.length > DATA_LENGTH_MAX ? `${text.slice(0, DATA_LENGTH_MAX)}…` : text;
}
