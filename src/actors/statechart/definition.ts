/** Turns a chart back into an XState configuration without code, which is what Stately's inspector draws. */
import type { MachineChart, StateDescription, TransitionDescription } from "../../statechart/describe.js";
import { statePath } from "../../statechart/view.js";

/** The result is JSON that `createMachine` accepts. Actions, guards and actors are only names. */
export function inspectorDefinition(chart: MachineChart): object {
  const ids = new Map(chart.states.map(({ path }, place) => [path, place === 0 ? chart.id : `state-${place}`]));
  const transitionOf = ({ to, guard, actions }: TransitionDescription): object => ({
    ...(to.length > 0 && { target: to.map((path) => `#${statePath([ids.get(path) ?? ""])}`) }),
    ...(guard !== null && { guard }),
    actions,
  });
  const configOf = (state: StateDescription): object => {
    const { path, type, description, tags, entry, exit } = state;
    const children = chart.states.filter(({ parent }) => parent === path);
    const own = chart.transitions.filter(({ from }) => from === path);
    const on = (event: string): object[] => own.filter((each) => each.event === event).map(transitionOf);
    const events = new Set(own.map(({ event }) => event).filter((event) => event !== ""));
    const initial = children.find(({ isInitial }) => isInitial)?.key;
    return {
      id: ids.get(path),
      type,
      tags,
      entry,
      exit,
      ...(description !== "" && { description }),
      ...(initial !== undefined && { initial }),
      invoke: state.invokes.map((src) => ({ src })),
      on: Object.fromEntries(Array.from(events, (event) => [event, on(event)])),
      ...(on("").length > 0 && { always: on("") }),
      ...(children.length > 0 && { states: Object.fromEntries(children.map((child) => [child.key, configOf(child)])) }),
    };
  };
  return {
    ...configOf(chart.states[0] as StateDescription),
    ...(chart.version !== null && { version: chart.version }),
  };
}
