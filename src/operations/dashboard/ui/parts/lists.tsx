/** Long lists: counts that filter, and one window whose place is in the URL. */
import "./lists.css";
import { useRef } from "preact/hooks";
import type { Window } from "../../../observe/lists.js";
import type { Read, ReadingName, ReadingParams } from "../../../observe/model.js";
import { toneOfState } from "../../../observe/words.js";
import { type Live, useReading } from "../api.js";
import { count } from "../format.js";
import { href, route, setQuery } from "../router.js";
import { useBlockedActions } from "./controls.js";
import { Card, type Parent, Table, type TableProps } from "./layout.js";
import { isAwaited, Loaded } from "./reading.js";
import { wordsOf } from "./services.js";

/**
 * As `useReading`, but the last value stays until the one for new parameters is there: nothing jumps, and the focus stays.
 * Meanwhile `Loaded` shows that it is outdated, and no action can begin.
 */
export function useSteady<Name extends ReadingName>(name: Name, params: ReadingParams<Name>): Live<Read<Name>> {
  const live = useReading(name, params);
  const last = useRef(live);
  if (!isAwaited(live)) last.current = live;
  const isOutdated = isAwaited(live) && last.current.value !== undefined;
  useBlockedActions(isOutdated);
  return isOutdated && live.failure === undefined ? { ...last.current, isOutdated } : live;
}

/** The window of the list whose offset has this name in the URL's query. */
export function rangeOf(name: string) {
  return { offset: route.value.query[name], limit: 25 };
}

/** A link to this screen with some names of its query changed. */
export function hrefWith(changes: Readonly<Record<string, string>>): string {
  const { screen, id, query } = route.value;
  return href(screen, id, { ...query, ...changes });
}

export function Pager({ name, of }: { name: string; of: Window<unknown> }) {
  const { items, offset, limit, hasMore, total, isCut = false } = of;
  if (offset === 0 && !hasMore) return null;
  const turn = (to: number) => () => setQuery({ [name]: to > 0 ? String(to) : "" });
  return (
    <span class="row pager">
      <span class="muted number">
        {items.length === 0 ? "None" : `${count(offset + 1)}–${count(offset + items.length)}`}
        {total !== null && ` of ${isCut ? "at least " : ""}${count(total)}`}
      </span>
      <button
        aria-label={`Previous ${name}`}
        disabled={offset === 0}
        onClick={turn(items.length === 0 ? 0 : offset - limit)}
      >
        ‹
      </button>
      <button aria-label={`Next ${name}`} disabled={!hasMore} onClick={turn(offset + limit)}>
        ›
      </button>
    </span>
  );
}

/** The children stand in the card's head. */
interface ListProps<Row> extends Parent, Omit<TableProps<Row>, "rows"> {
  readonly title: string;
  /** As for `rangeOf`. */
  readonly name: string;
  readonly live: Live<Window<Row>>;
}

export function List<Row>({ title, name, live, children, empty, ...table }: ListProps<Row>) {
  return (
    <Card
      title={title}
      tools={
        <>
          {children}
          {live.value && <Pager name={name} of={live.value} />}
        </>
      }
    >
      <Loaded live={live}>
        {({ items, offset }) => (
          <Table rows={items} empty={offset > 0 ? "The list ends before this page." : empty} {...table} />
        )}
      </Loaded>
    </Card>
  );
}

/** A figure for each state. Choosing one sets `name` in the query, and takes `list` back to its beginning. */
export function StateFilter({
  counts,
  name,
  list,
}: {
  counts: Readonly<Record<string, number>>;
  name: string;
  list: string;
}) {
  const all = Object.values(counts).reduce((sum, each) => sum + each, 0);
  return (
    <nav class="card figures" aria-label={`Filter by ${name}`}>
      {Object.entries({ "": all, ...counts }).map(([state, value]) => (
        <a
          key={state}
          href={hrefWith({ [name]: state, [list]: "", show: "" })}
          aria-current={state === (route.value.query[name] ?? "")}
        >
          {wordsOf(state || "all")}
          <b class={state && (value === 0 ? "plain" : toneOfState(state))}>{count(value)}</b>
        </a>
      ))}
    </nav>
  );
}

/** Filters a list of actors by the state of their machine, and takes it back to its first page. */
export function StateSelect({ counts }: { counts: ReadonlyMap<string, number> }) {
  return <CountSelect name="state" list="after" counts={counts} />;
}

interface CountSelectProps {
  readonly name: string;
  readonly list: string;
  readonly counts: ReadonlyMap<string, number>;
  readonly suffix?: string;
}

/** Filters a list by a name of the query, and takes it back to its beginning. `suffix` follows each count. */
export function CountSelect({ name, list, counts, suffix = "" }: CountSelectProps) {
  const chosen = route.value.query[name] ?? "";
  return (
    <select
      aria-label={`Filter by ${name}`}
      value={chosen}
      onChange={({ currentTarget }) => setQuery({ [name]: currentTarget.value, [list]: "" })}
    >
      <option value="">All {name}s</option>
      {[...new Set([...counts.keys(), chosen])]
        .filter(Boolean)
        .toSorted()
        .map((each) => (
          <option key={each} value={each}>
            {`${each} (${count(counts.get(each) ?? 0)}${suffix})`}
          </option>
        ))}
    </select>
  );
}

/** For a list whose pages begin after an id. */
export function PageLinks({ next }: { next: string | null | undefined }) {
  return (
    <>
      {route.value.query["after"] && <a href={hrefWith({ after: "" })}>First page</a>}
      {next && <a href={hrefWith({ after: next })}>Next page</a>}
    </>
  );
}

/** Those of the query's `names` that filter a list now, each as a link that removes it. */
export function ActiveFilters({ names, list }: { names: readonly string[]; list: string }) {
  const { query } = route.value;
  return (
    <>
      {names
        .filter((name) => query[name])
        .map((name) => (
          <a key={name} class="chip" title="Remove this filter" href={hrefWith({ [name]: "", [list]: "", show: "" })}>
            {name}: {query[name]} ×
          </a>
        ))}
    </>
  );
}

/** Opens an item by its id. The key `/` leads here. */
export function OpenById({ screen, query = {} }: { screen: string; query?: Readonly<Record<string, string>> }) {
  const label = `Open ${/^[aeiou]/.test(screen) ? "an" : "a"} ${screen.replace("-", " ")} by its id`;
  const open = ({ key, target }: KeyboardEvent): void => {
    const id = (target as HTMLInputElement).value.trim();
    if (key === "Enter" && id !== "") location.assign(href(screen, id, query));
  };
  return <input type="search" aria-label={label} placeholder={label} spellcheck={false} onKeyDown={open} />;
}
