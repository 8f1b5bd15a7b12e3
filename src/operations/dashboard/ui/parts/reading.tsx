/** Shows what was read, or why it was not. */
import type { ComponentChildren } from "preact";
import type { ReadingParams } from "../../../observe/model.js";
import type { Payload } from "../../../observe/payloads.js";
import { type Live, useReading } from "../api.js";
import { count, time, forOperator } from "../format.js";
import { whyStale } from "../stream.js";
import { tree } from "../tree.js";
import { dialog, Dialog, DialogButtons } from "./controls.js";
import { Json, Notice } from "./layout.js";

export interface LoadedProps<Value> {
  readonly live: Live<Value>;
  readonly children: (value: Value) => ComponentChildren;
}

/** Whether the server has yet to answer, with a value or with an error. */
export function isAwaited({ value, failure }: Live<unknown>): boolean {
  return value === undefined && failure?.status === undefined;
}

/** Draws the value once it is there, and says when it is stale. Its child is a plain function: it may use no hooks. */
export function Loaded<Value>({ live, children }: LoadedProps<Value>) {
  const { value, failure, atMs = 0, isOutdated = false } = live;
  if (value === undefined)
    return failure ? (
      <Notice tone="warning">{failure.message}</Notice>
    ) : (
      <p class="empty" aria-busy="true">
        Loading…
      </p>
    );
  return (
    <>
      {isOutdated && (
        <p class="loading" role="status" aria-busy="true">
          Loading…
        </p>
      )}
      {failure && !whyStale.value ? (
        <Notice tone="warning">
          Stale since {time(atMs)}: {failure.message}
        </Notice>
      ) : null}
      {children(value)}
    </>
  );
}

export function Explanation({ kind, id }: ReadingParams<"explain">) {
  // To explain a node takes a look at its subtree: a millisecond of pause for each node keeps that near 1 % of a core.
  const nodes = kind === "node" ? (tree.peek().entries.get(id)?.row.nodes ?? 0) : 0;
  const live = useReading("explain", { kind, id }, 1_000 * (1 + Math.floor(nodes / 1_000)));
  return (
    <Loaded live={live}>
      {({ lines }) => (
        <div class="lines">
          {lines.map((line, place) => (
            <p key={place}>{forOperator(line)}</p>
          ))}
        </div>
      )}
    </Loaded>
  );
}

export function ExplainButton({ kind, id }: ReadingParams<"explain">) {
  const open = () =>
    (dialog.value = (
      <Dialog title={`Explain ${kind} ${id}`}>
        <Explanation kind={kind} id={id} />
        <DialogButtons />
      </Dialog>
    ));
  return <button onClick={open}>Explain</button>;
}

export function PayloadView({ payload }: { payload: Payload | null }) {
  if (payload === null) return <span class="muted">none</span>;
  if (payload.kind === "withheld") return <span class="muted">Withheld: you are not allowed to see payloads.</span>;
  if (payload.kind === "shown") return <Json value={payload.value} />;
  return (
    <pre>
      {payload.text}… ({count(payload.length)} characters in all)
    </pre>
  );
}
