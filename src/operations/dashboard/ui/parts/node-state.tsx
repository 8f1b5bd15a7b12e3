/** How a node is, in a colour and in words; and where it is. */
import { Fragment } from "preact";
import type { TreeRow } from "../../../../tree/node/view/tree-view.js";
import { toneOfNode } from "../../../observe/words.js";
import { href } from "../router.js";
import { Badge } from "./layout.js";

const REASONS = { children: "children are missing", uplink: "its parent is missing" };

/** What its state alone does not say. */
export function troubleOf({ link, draining, held, reasons, problem, unseen, singleton }: TreeRow): string {
  if (singleton === "standby") return "";
  const words = reasons.map((reason) => REASONS[reason]);
  return [problem || (link !== "alive" && link), draining && "draining", held && "held", ...words, unseen]
    .filter(Boolean)
    .join(" · ");
}

export function titled(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1).toLowerCase();
}

export function StateBadge({ row }: { row: TreeRow }) {
  if (row.singleton === "standby") return <Badge>Standby</Badge>;
  return <Badge tone={toneOfNode(row)}>{titled(row.state)}</Badge>;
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
