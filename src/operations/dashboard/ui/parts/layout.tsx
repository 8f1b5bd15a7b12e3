/** The parts that only show what they are given. */
import { type ComponentChildren, Fragment } from "preact";
import { useEffect } from "preact/hooks";
import { count, exactTime, time } from "../format.js";
import { href } from "../router.js";

export type Tone = "plain" | "active" | "good" | "warning" | "bad";

export interface Parent {
  readonly children?: ComponentChildren;
}

/** The head of a screen; its children stand at the right. */
export function Heading({ title, note, children }: Parent & { title: string; note?: ComponentChildren }) {
  useEffect(() => void (document.title = `${title} · fractal-tree`), [title]);
  return (
    <header class="row spread">
      <div>
        <h1>{title}</h1>
        <div class="row muted">{note}</div>
      </div>
      <div class="row">{children}</div>
    </header>
  );
}

export function Card({ title, tools, children }: Parent & { title: string; tools?: ComponentChildren }) {
  return (
    <section class="card" aria-label={title}>
      <header class="row spread">
        <h2>{title}</h2>
        <div class="row">{tools}</div>
      </header>
      {children}
    </section>
  );
}

/** Large figures side by side. A tone shows unless the figure is 0. */
export function Stats({ of }: { of: readonly (readonly [label: string, value: ComponentChildren, tone?: Tone])[] }) {
  return (
    <dl class="stats">
      {of.map(([label, value, tone]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd class={value === 0 ? "" : tone}>{typeof value === "number" ? count(value) : value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Labels with their values; those without one are left out. */
export function Facts({ of }: { of: Readonly<Record<string, ComponentChildren>> }) {
  const facts = Object.entries(of).filter(([, value]) => value === 0 || Boolean(value));
  return (
    <dl class="facts padded">
      {facts.map(([label, value]) => (
        <Fragment key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  );
}

export interface TableProps<Row> {
  readonly rows: readonly Row[];
  /** The cell of a row, by the heading of its column. */
  readonly columns: Readonly<Record<string, (row: Row) => ComponentChildren>>;
  /** Keeps the focus with its row when rows move. */
  readonly keyOf?: (row: Row) => string | number;
  /** What is said when there are no rows. */
  readonly empty?: string | undefined;
}

export function Table<Row>({ rows, columns, keyOf, empty }: TableProps<Row>) {
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  return (
    <div class="scrolls" tabIndex={0}>
      <table>
        <thead>
          <tr>
            {Object.keys(columns).map((name) => (
              <th key={name}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, place) => (
            <tr key={keyOf?.(row) ?? place}>
              {Object.entries(columns).map(([name, cell]) => (
                <td key={name}>{cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export function TableCard<Row>({
  title,
  tools,
  ...table
}: TableProps<Row> & { title: string; tools?: ComponentChildren }) {
  return (
    <Card title={title} tools={tools}>
      <Table {...table} />
    </Card>
  );
}

export function Badge({ tone = "plain", children }: Parent & { tone?: Tone | undefined }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Notice({ tone, children }: Parent & { tone: Tone }) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      {children}
    </div>
  );
}

export function Json({ value }: { value: unknown }) {
  return <pre>{JSON.stringify(value, null, 2)}</pre>;
}

export function Time({ atMs, isExact = false }: { atMs: number; isExact?: boolean }) {
  return <time title={new Date(atMs).toJSON()}>{(isExact ? exactTime : time)(atMs)}</time>;
}

export function NodeLink({ path }: { path: string }) {
  return <a href={href("node", path)}>{path}</a>;
}

/** `path` is drawn as a line on a grid of 24 by 24. */
export function Icon({ path }: { path: string }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}
