/** Plays a history on real nodes, and compares its trace with the model. */
import { play } from "./driver.js";
import type { History, Trace } from "./history.js";
import { BrokenRule, Model } from "./model.js";
import { allowedOutcomes } from "./outcomes.js";

/** The numbers of events and calls: all of them, and those for which the model allows only one outcome. */
export interface Compared {
  readonly all: number;
  readonly exact: number;
}

/** @throws BrokenRule */
export async function check(history: History): Promise<Compared> {
  const trace = await play(history);
  const model = new Model(history);
  for (const happening of trace.happenings) model.follow(happening);
  let exact = 0;
  for (const [number, message] of model.messages.entries()) {
    const allowed = allowedOutcomes(message, model.parent);
    const outcome = trace.outcomes[number] ?? "";
    if (allowed.size === 1) exact++;
    if (allowed.has(outcome)) continue;
    const what = `message ${number}, ${message.call === null ? "an event" : "a call"} for ${message.id}`;
    throw new BrokenRule("2, 5, 6 or 7", `${what}, ends as ${outcome}, not as ${[...allowed].join(" or ")}`);
  }
  checkEvents(trace);
  return { all: model.messages.length, exact };
}

function checkEvents({ arrivals, outcomes, loggedDrops }: Trace): void {
  for (const [name, numbers] of arrivals) {
    const isInOrder = numbers.every((number, at) => number > (numbers[at - 1] ?? -1) && outcomes[number] === name);
    if (!isInOrder) throw new BrokenRule("5", `${name} gets events twice or out of order: ${numbers.join(", ")}`);
  }
  const drops = outcomes.filter((outcome) => outcome === "dropped").length;
  if (loggedDrops < drops) throw new BrokenRule("7", `${drops} events are dropped, but ${loggedDrops} are logged`);
}
