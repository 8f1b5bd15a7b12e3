/**
 * Places the states and transitions of a user's machine. Each compound state is laid out by itself, innermost first, and is
 * then one box in its parent. A transition is an arrow between the two siblings that contain its source and its target.
 * One without such siblings, such as a transition to a child or without a target, is a line of text in its source.
 */
import { graphlib, layout } from "@dagrejs/dagre";
import type { MachineChart, StateDescription, TransitionDescription } from "../../../statechart/describe.js";

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** A state. `x` and `y` are its top left corner, relative to its parent's content. */
export interface StateBox {
  readonly state: StateDescription;
  readonly lines: readonly string[];
  readonly children: readonly StateBox[];
  readonly arrows: readonly ChartArrow[];
  readonly width: number;
  readonly height: number;
  /** Where the children and arrows begin, below the name and the lines. */
  readonly contentY: number;
  x: number;
  y: number;
}

/** All transitions between two siblings in one direction. `x` and `y` are the centre of its labels. */
export interface ChartArrow extends Point {
  readonly sources: readonly string[];
  readonly labels: readonly string[];
  /** The size of the labels. */
  readonly width: number;
  readonly height: number;
  readonly points: readonly Point[];
}

/** Pixels. Names are 13 px high and all other text is 11 px monospace. */
const NAME_CHAR = 7.8;
const TEXT_CHAR = 6.7;
const LINE = 15;
const HEAD = 34;
const PADDING = 12;
const LABEL_LENGTH_MAX = 48;

/** `badgeWidth` is room beside each name, for a count. */
export function chartLaidOut(chart: MachineChart, badgeWidth: number): StateBox {
  const byPath = new Map(chart.states.map((state) => [state.path, state]));
  const links = chart.transitions.flatMap((transition) => linksOf(transition, byPath));
  const boxOf = (state: StateDescription): StateBox => {
    const children = chart.states.filter(({ parent }) => parent === state.path).map(boxOf);
    const own = links.filter(({ within }) => within === state.path);
    const lines = [...linesOf(state), ...own.filter(({ ends }) => ends === null).map(({ label }) => label)].map(cut);
    const content = place(children, own);
    const contentY = HEAD + lines.length * LINE + (lines.length > 0 ? 6 : 0);
    const texts = [state.key.length * NAME_CHAR + badgeWidth, ...lines.map(({ length }) => length * TEXT_CHAR)];
    const width = Math.max(64, content.width, ...texts.map((each) => each + 2 * PADDING));
    return {
      state,
      lines,
      children,
      arrows: content.arrows,
      width,
      height: contentY + content.height,
      contentY,
      x: 0,
      y: 0,
    };
  };
  return boxOf(chart.states[0] as StateDescription);
}

interface Link {
  /** The state in whose box it is drawn. */
  readonly within: string;
  /** The paths of two children of that state; null for a line of text. */
  readonly ends: readonly [from: string, to: string] | null;
  readonly source: string;
  readonly label: string;
}

function linksOf(transition: TransitionDescription, byPath: ReadonlyMap<string, StateDescription>): Link[] {
  const { from, to, guard, actions } = transition;
  const trigger = `${transition.label}${guard === null ? "" : ` [${guard === "inline" ? "if" : guard}]`}`;
  const prefix = transition.label === transition.event ? "on " : "";
  const named = actions.filter((name) => name !== "inline");
  const line = (end: string): Link => ({ within: from, ends: null, source: from, label: `${prefix}${trigger}${end}` });
  if (to.length === 0) return [line(named.length > 0 ? ` / ${named.join(", ")}` : "")];
  return to.map((target) => {
    const [sources, targets] = [lineage(from, byPath), lineage(target, byPath)];
    const depth = sources.findIndex((path, level) => path !== targets[level]);
    const [source, destination] = [sources[depth], targets[depth]];
    if (source === undefined || destination === undefined) return line(` → ${target}`);
    const origin = source === from ? "" : ` in ${from.slice(source.length + 1)}`;
    const goal = destination === target ? "" : ` → ${target.slice(destination.length + 1)}`;
    return {
      within: sources[depth - 1] ?? "",
      ends: [source, destination],
      source: from,
      label: trigger + origin + goal,
    };
  });
}

/** The paths from the machine down to the state. */
function lineage(path: string, byPath: ReadonlyMap<string, StateDescription>): string[] {
  const parent = byPath.get(path)?.parent ?? null;
  return parent === null || path === "" ? [path] : [...lineage(parent, byPath), path];
}

function linesOf({ type, entry, exit, invokes }: StateDescription): string[] {
  const lists = Object.entries({ entry, exit }).map(
    ([word, names]) => [word, names.filter((name) => name !== "inline")] as const,
  );
  return [
    ...(type === "parallel" || type === "history" ? [type] : []),
    ...[...lists, ["invoke", invokes] as const].flatMap(([word, names]) =>
      names.length > 0 ? [`${word} / ${names.join(", ")}`] : [],
    ),
  ];
}

function cut(text: string): string {
  return text.length > LABEL_LENGTH_MAX ? `${text.slice(0, LABEL_LENGTH_MAX - 1)}…` : text;
}

/** Sets `x` and `y` of the boxes. The prefix of the ids protects a state named `constructor` in dagre's plain objects. */
function place(boxes: readonly StateBox[], links: readonly Link[]) {
  if (boxes.length === 0) return { width: 0, height: 0, arrows: [] };
  const page = {
    rankdir: "LR",
    width: 0,
    height: 0,
    marginx: 2 * PADDING,
    marginy: PADDING,
    nodesep: 18,
    edgesep: 14,
    ranksep: 36,
  };
  const graph = new graphlib.Graph().setGraph(page);
  const centres = boxes.map((box) => ({ box, centre: { width: box.width, height: box.height, x: 0, y: 0 } }));
  // dagre reverses the last edge of a cycle that it meets, so starting at the initial state puts that state first.
  const ordered = centres.toSorted((one, other) => Number(other.box.state.isInitial) - Number(one.box.state.isInitial));
  for (const { box, centre } of ordered) graph.setNode(`state ${box.state.path}`, centre);
  const groups = Map.groupBy(
    links.filter(({ ends }) => ends !== null),
    ({ ends }) => JSON.stringify(ends),
  );
  const arrows = Array.from(groups.values(), (group) => {
    const labels = group.map(({ label }) => cut(label));
    const size = {
      width: Math.max(...labels.map(({ length }) => length)) * TEXT_CHAR + 8,
      height: labels.length * LINE,
    };
    const arrow = {
      ...size,
      labelpos: "c",
      labels,
      sources: group.map(({ source }) => source),
      points: [],
      x: 0,
      y: 0,
    };
    const [from, to] = group[0]?.ends ?? [];
    graph.setEdge(`state ${from}`, `state ${to}`, arrow);
    return arrow;
  });
  layout(graph);
  for (const { box, centre } of centres)
    Object.assign(box, { x: centre.x - box.width / 2, y: centre.y - box.height / 2 });
  return { width: page.width, height: page.height, arrows };
}
