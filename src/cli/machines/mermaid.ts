/** A statechart as a state diagram of Mermaid. */
import { arrowsOf, type ChartState, type Statechart } from "../../../machines/state/statechart.js";

export function toMermaid(chart: Statechart): string {
  return [
    "stateDiagram-v2",
    ...chart.states.flatMap(entryLines),
    `[*] --> ${chart.initial}`,
    ...arrowsOf(chart).map(({ from, to, labels }) => `${from} --> ${to} : ${labels.join("<br/>")}`),
    ...chart.states.filter(({ isFinal }) => isFinal).map(({ name }) => `${name} --> [*]`),
  ].join("\n  ");
}

/** A state with entry actions becomes a box of two compartments: the name and the actions. */
function entryLines({ name, entry }: ChartState): readonly string[] {
  return entry.length === 0 ? [] : [`${name} : ${name}`, `${name} : entry / ${entry.join(", ")}`];
}
