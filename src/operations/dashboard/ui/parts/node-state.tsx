/** How a node is, in a colour and in words; and where it is. */
import { Fragment } from "preact";
import type { TreeRow } from "../../../../inspection/view/tree-view.js";
import { hasFinished, toneOfNode } from "../../../observe/words.js";
import { href } from "../router.js";
import { Badge } from "./layout.js";

export function titled(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1).toLowerCase();
}

export function StateBadge({ row }: { row: TreeRow }) {
  if (row.singleton === "standby") return <Badge>Standby</Badge>;
  if (hasFinished(row)) return <Badge>Finished</Badge>;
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
