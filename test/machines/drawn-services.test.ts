/** Each event after each path of the drawn election and key, by real requests: the service then is what the machine says. */
import { getSimplePaths } from "xstate/graph";
import { expect, test } from "vitest";
import { type AnyMachineSnapshot, type AnyStateMachine, transition } from "xstate";
import { electionMachine } from "../../machines/elections/election.js";
import { createElections } from "../../machines/elections/elections.js";
import { keyMachine } from "../../machines/store/key.js";
import { createStore } from "../../machines/store/store.js";
import { eventsOf } from "./definition.js";
import { LogHost } from "./log-host.js";

interface Driven {
  readonly causes: Readonly<Record<string, () => unknown>>;
  state(): string;
}

function election(): Driven {
  const host = new LogHost(createElections());
  const who = { name: "e", candidate: "c" };
  const stand = (lease: string) =>
    host.ask(lease, { type: "election.stand", ...who, priority: lease === "own" ? 0 : 1 });
  return {
    causes: {
      "candidate.queued": () => [stand("rival"), stand("own")],
      "election.won": () => [stand("own"), host.leave("rival")],
      "candidate.withdrawn": () => host.ask("own", { type: "election.withdraw", ...who, heir: null }),
      "lease.ended": () => host.leave("own"),
    },
    state: () => {
      const answer = host.ask("", { type: "election.describe", name: "e" });
      expect.assert(typeof answer === "object" && answer.type === "election.described");
      if (answer.leader?.lease === "own") return "leading";
      return answer.candidates.some(({ lease }) => lease === "own") ? "standing" : "absent";
    },
  };
}

function key(): Driven {
  const host = new LogHost(createStore({ historyMax: 1 }));
  return {
    causes: {
      "key.put": () => host.ask("own", { type: "store.put", key: "k", value: 1 }),
      "key.leased": () => host.ask("own", { type: "store.put", key: "k", value: 1, isLeased: true }),
      "key.deleted": () => host.ask("own", { type: "store.delete", key: "k" }),
      "lease.ended": () => host.leave("own"),
      "history.passed": () => host.ask("other", { type: "store.put", key: "other", value: 1 }),
    },
    state: () => {
      const answer = host.ask("", { type: "store.history", key: "k", before: null, limit: 1 });
      expect.assert(typeof answer === "object" && answer.type === "store.remembered");
      const [latest] = answer.versions;
      if (latest === undefined) return "unknown";
      if (latest.version === 0) return "deleted";
      return latest.lease === null ? "kept" : "leased";
    },
  };
}

test.each<[string, AnyStateMachine, () => Driven]>([
  ["election", electionMachine, election],
  ["key", keyMachine, key],
])("%s", (_, machine, begin) => {
  const events = eventsOf(machine).map((type) => ({ type }));
  const reached = new Set<string>();
  for (const { steps, state } of getSimplePaths(machine, { events })) {
    for (const last of events) {
      const driven = begin();
      const types = [...steps.slice(1).map(({ event }) => event), last].map(({ type }) => type);
      for (const type of types) driven.causes[type]?.();
      const next = transition(machine, state, last)[0] as AnyMachineSnapshot;
      expect([types, driven.state()]).toEqual([types, next.value]);
      reached.add(driven.state());
    }
  }
  expect(reached).toEqual(new Set(Object.keys(machine.states)));
});
