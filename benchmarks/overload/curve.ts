/** Draws the answers in time against the offered load, as an SVG for the performance page. */
import type { Row } from "../harness/rows.js";

/** Multiples of a service's capacity. */
export const LOADS = [0.5, 1, 1.3, 2, 3, 5];

export function goodputCase(load: number): string {
  return `load ${load}, answers in time`;
}

const LINES = [
  { variant: "three levels", label: "fractal-tree, three levels", color: "#1d4ed8", dashes: "none" },
  { variant: "pool", label: "fractal-tree, pool", color: "#0f766e", dashes: "none" },
  { variant: "direct pool", label: "fractal-tree, direct pool", color: "#7e22ce", dashes: "none" },
  { variant: "Moleculer with a queue of 20", label: "Moleculer, queue of 20", color: "#b45309", dashes: "2 4" },
  { variant: "Moleculer", label: "Moleculer", color: "#b45309", dashes: "8 4" },
  { variant: "NATS queue group", label: "NATS queue group", color: "#4b5563", dashes: "4 4" },
];

const xOf = (load: number): number => Math.round(60 + load * 110);
const yOf = (percent: number): number => Math.round(270 - percent * 2.2);

export function toCurve(rows: readonly Row[]): string {
  const elements = [
    '<rect width="640" height="330" fill="#fff"/>',
    text(60, 25, "Answers within their deadline, as a share of the capacity"),
    ...[0, 25, 50, 75, 100].flatMap((percent) => [
      `<path d="M${xOf(0)} ${yOf(percent)}H${xOf(5)}" stroke="#e5e7eb"/>`,
      text(xOf(0) - 8, yOf(percent) + 4, `${percent}%`, "end"),
    ]),
    ...[0, 1, 2, 3, 4, 5].map((load) => text(xOf(load), 290, `${load}×`, "middle")),
    text(xOf(2.5), 315, "Offered load, as a multiple of the capacity", "middle"),
    ...LINES.flatMap((line, index) => lineWithLegend(line, 125 + 20 * index, rows)),
  ];
  const attributes =
    'xmlns="http://www.w3.org/2000/svg" width="640" height="330" font-family="sans-serif" font-size="13"';
  return `<svg ${attributes}>\n${elements.join("\n")}\n</svg>\n`;
}

function lineWithLegend(line: (typeof LINES)[number], legendY: number, rows: readonly Row[]): string[] {
  const points = LOADS.flatMap((load) => {
    const row = rows.find((each) => each.case === `${line.variant}, ${goodputCase(load)}`);
    return row === undefined ? [] : `${xOf(load)},${yOf(row.value)}`;
  });
  if (points.length === 0) return [];
  const style = `fill="none" stroke="${line.color}" stroke-width="2" stroke-dasharray="${line.dashes}"`;
  return [`<path d="M${points.join(" ")} M390,${legendY}h30" ${style}/>`, text(428, legendY + 4, line.label)];
}

function text(x: number, y: number, content: string, anchor = "start"): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${content}</text>`;
}
