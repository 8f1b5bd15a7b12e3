/** The shape of a tree at a glance. Nodes for which there is no room share a square, which has the colour of the worst of them. */
import { stateOf, toneOfNode } from "../../../observe/words.js";
import { count } from "../format.js";
import { useSize } from "../parts/size.js";
import { href } from "../router.js";
import { type Entry, tree } from "../tree.js";

const [SLOT_PX, LEVEL_PX, MARGIN_PX, LETTER_PX] = [18, 54, 22, 6.5];
const DEPTH_MAX = 3;

/** The room of one mark and of all below it. */
interface Slot {
  readonly left: number;
  readonly width: number;
  readonly depth: number;
  readonly parentX: number;
}

interface Mark extends Slot {
  /** Siblings. */
  readonly entries: readonly Entry[];
  /** It stands for more than one node. */
  readonly isMany: boolean;
}

export function TreeMap({ top }: { top: Entry }) {
  void tree.value; // entries change in place
  const { ref, width } = useSize();
  const marks = marksOf([top], { left: MARGIN_PX, width: width - 2 * MARGIN_PX, depth: 0, parentX: 0 });
  const height = Math.max(...marks.map(yOf)) + 38;
  return (
    <div class="card map" ref={ref}>
      <svg role="img" aria-label="Map of the nodes that are listed below" width="100%" height={height}>
        <path d={marks.slice(1).map(branchTo).join("")} />
        {marks.map((mark) => (
          <Dot key={mark.entries[0]?.row.path} {...mark} />
        ))}
      </svg>
    </div>
  );
}

function marksOf(entries: readonly Entry[], slot: Slot): readonly Mark[] {
  const children = entries[0]?.children ?? [];
  const isFull = slot.depth === DEPTH_MAX || slot.width < Math.min(2, children.length) * SLOT_PX;
  const mark = { ...slot, entries, isMany: entries.length > 1 || (children.length > 0 && isFull) };
  return mark.isMany || children.length === 0 ? [mark] : [mark, ...marksBelow(children, slot)];
}

/** Each group of siblings gets the least slot, and of the remaining room its share. */
function marksBelow(children: readonly Entry[], parent: Slot): readonly Mark[] {
  const size = Math.ceil(children.length / Math.floor(parent.width / SLOT_PX));
  const groups = Array.from({ length: Math.ceil(children.length / size) }, (_, at) =>
    children.slice(at * size, (at + 1) * size),
  );
  const sparePerNode = (parent.width - groups.length * SLOT_PX) / sizeOf(children);
  let right = parent.left;
  return groups.flatMap((group) => {
    const width = SLOT_PX + sizeOf(group) * sparePerNode;
    right += width;
    return marksOf(group, { left: right - width, width, depth: parent.depth + 1, parentX: xOf(parent) });
  });
}

function Dot(mark: Mark) {
  const { entries, isMany, width } = mark;
  const tone = isMany ? worstOf(entries) : toneOfNode((entries[0] as Entry).row);
  const { id, row, children } = entries.find((each) => !isMany || worstOf([each]) === tone) as Entry;
  const isBeside = !isMany && children.length > 0;
  const label = entries.length > 1 ? `×${entries.length}` : id;
  const fits = label.length * LETTER_PX < (isBeside ? width / 2 : width - 4);
  const link = href(isMany && children.length > 0 ? "tree" : "node", row.path);
  return (
    <g class={tone} transform={`translate(${xOf(mark)} ${yOf(mark)})`} onClick={() => location.assign(link)}>
      <title>{isMany ? `${row.path} and ${count(sizeOf(entries) - 1)} more` : `${row.path}: ${stateOf(row)}`}</title>
      <rect x={-5} y={-5} width={10} height={10} rx={isMany ? 2 : 5} />
      {fits &&
        (isBeside ? (
          <text x={13} y={4}>
            {label}
          </text>
        ) : (
          <text y={22} text-anchor="middle">
            {label}
          </text>
        ))}
    </g>
  );
}

function worstOf(entries: readonly Entry[]): string {
  let worst = "good";
  for (const { row, children } of entries) {
    const [own, below] = [toneOfNode(row), worstOf(children)];
    if (own === "bad" || below === "bad") return "bad";
    if (own === "warning" || below === "warning") worst = "warning";
  }
  return worst;
}

function sizeOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, { children }) => sum + 1 + sizeOf(children), 0);
}

function branchTo(mark: Mark): string {
  const [x, y] = [xOf(mark), yOf(mark)];
  const bend = Math.max(-8, Math.min(8, x - mark.parentX));
  return `M${mark.parentX} ${y - LEVEL_PX}v${LEVEL_PX / 2}H${x - bend}q${bend} 0 ${bend} 8V${y}`;
}

function xOf({ left, width }: Slot): number {
  return Math.round(left + width / 2);
}

function yOf({ depth }: Slot): number {
  return MARGIN_PX + depth * LEVEL_PX;
}
