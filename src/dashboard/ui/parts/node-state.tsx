/** How a node is, in a colour and in words; and where it is. */
import { Fragment } from "preact";
import type { TreeRow } from "../../../node/view/tree-view.js";
import { href } from "../router.js";
import { Badge } from "./layout.js";

const REASONS = { children: "children are missing", uplink: "its parent is missing" };

export function toneOf({ state, link, draining, unseen }: TreeRow): "good" | "warning" | "bad" {
  if (state === "FAILED" || link === "dead") return "bad";
  return state === "SYNCHRONIZED" && link === "alive" && !draining && unseen === "" ? "good" : "warning";
}

/** What its state alone does not say. */
export function troubleOf({ link, draining, reasons, problem, unseen }: TreeRow): string {
  const words = reasons.map((reason) => REASONS[reason]);
  return [problem || (link !== "alive" && link), draining && "draining", ...words, unseen].filter(Boolean).join(" · ");
}

export function titled(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1).toLowerCase();
}

export function StateBadge({ row }: { row: TreeRow }) {
  return <Badge tone={toneOf(row)}>{titled(row.state)}</Badge>;
}

/** Links to a node's ancestors, on the given screen. */
export function Ancestors({ path, screen }: { path: string; screen: string }) {
  const ids = path.split(".");
  if (ids.length === 1) return null;
  return (
    <nav class="row" aria-label="Ancestors">
      {ids.slice(0, -1).map((id, place) => (
        <Fragment key={place}>
          <a href={href(screen, ids.slice(0, place + 1).join("."))}>{id}</a>
          <span>/</span>
        </Fragment>
      ))}
      <span>{ids.at(-1)}</span>
    </nav>
  );
}
