// A two-phase commit: a release becomes active in both regions or in neither.
import assert from "node:assert/strict";
import { type Bug, isCurrent, MAY_FAIL, type Protocol, repeat, type Step } from "./protocol.js";

type Coordinator = { n: number; decided: number; votes: string[]; acks: string[] };
const REGIONS = ["east", "west"] as const;

const fresh = () => ({ east: { staged: 0, active: 0 }, west: { staged: 0, active: 0 } });
const outside = fresh();

const bugs = {
  // Two acknowledgements from one region end the commit.
  countsAcks: {
    cause: "race",
    effect: "wrong",
    proof: "send deploy; hold top>west; finish east; finish west; wait 2200",
  },
  // A region that restarts deletes what it has staged, although it has voted.
  cleansUpAtStart: { cause: "race", effect: "wrong", proof: "send deploy; finish east; crash east; finish west" },
  // A region acknowledges a commit only if its context remembers the vote.
  forgetsVote: { cause: "race", effect: "moving", proof: "send deploy; finish east; crash east; finish west" },
  // A region acknowledges an abort, but goes on to stage the release.
  stagesAfterAbort: { cause: "race", effect: "waiting", proof: "send deploy; finish east; wait 4200" },
  // The votes of an aborted release count for the next.
  keepsVotes: {
    cause: "plain",
    effect: "wrong",
    proof: "send deploy; finish east; fail west; send deploy; finish west",
  },
} satisfies Record<string, Bug>;

export const rollout: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["deploy"],
  outcomes: MAY_FAIL,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const top = wiring.part<Coordinator>("top");
    const tellAll = (type: string) => REGIONS.map((name) => top.tell(name, type));
    const add = (names: string[], name: string) => [...new Set([...names, name])].toSorted();
    const noteAck = top.set(({ context, event }) => ({
      acks: bug === "countsAcks" ? [...context.acks, event.who] : add(context.acks, event.who),
    }));
    const finishing = (state: string, request: string, answer: string) => ({
      entry: tellAll(request),
      after: repeat(2_000, state),
      on: { [answer]: { guard: isCurrent, actions: noteAck } },
      always: { guard: ({ context }: Step<Coordinator>) => context.acks.length === 2, target: "idle" },
    });
    const begin = top.set(({ context }) => ({
      n: context.n + 1,
      acks: [],
      votes: bug === "keepsVotes" ? context.votes : [],
    }));
    const machine = top.machine({
      context: { n: 0, decided: 0, votes: [], acks: [] },
      initial: "idle",
      states: {
        idle: { on: { deploy: { target: "preparing", actions: begin } } },
        preparing: {
          entry: tellAll("prepare"),
          after: { 4_000: "aborting" },
          on: {
            yes: {
              guard: isCurrent,
              actions: top.set(({ context, event }) => ({ votes: add(context.votes, event.who) })),
            },
            no: { guard: isCurrent, target: "aborting" },
          },
          always: {
            guard: ({ context }) => context.votes.length === 2,
            target: "committing",
            actions: top.set(({ context }) => ({ decided: context.n, votes: [] })),
          },
        },
        committing: finishing("committing", "commit", "committed"),
        aborting: finishing("aborting", "abort", "aborted"),
      },
    });

    function region(name: (typeof REGIONS)[number]) {
      const r = wiring.part<{ n: number }>(name);
      const unstage = () => void (outside[name].staged = 0);
      const activate = ({ event }: Step<unknown>) => void (outside[name] = { staged: 0, active: event.n });
      const isKnown = (step: Step<{ n: number }>) =>
        bug === "forgetsVote" ? isCurrent(step) : Object.values(outside[name]).includes(step.event.n);
      return r.child({
        context: { n: 0 },
        entry: bug === "cleansUpAtStart" ? unstage : [],
        initial: "ready",
        on: {
          prepare: { target: ".validating", actions: r.set(({ event }) => ({ n: event.n })) },
          commit: { guard: isKnown, actions: [activate, r.answer("top", "committed")] },
          abort: {
            ...(bug !== "stagesAfterAbort" && { target: ".ready" }),
            actions: [unstage, r.answer("top", "aborted")],
          },
        },
        states: {
          ready: {},
          validating: {
            invoke: {
              src: "work",
              onDone: {
                target: "ready",
                actions: [({ context }) => void (outside[name].staged = context.n), r.tell("top", "yes")],
              },
              onError: { target: "ready", actions: r.tell("top", "no") },
            },
          },
        },
      });
    }
    return { machine, children: REGIONS.map(region) };
  },
  check(top) {
    const { decided } = top.context as Coordinator;
    for (const { staged, active } of Object.values(outside)) {
      if (top.value === "committing")
        assert.ok(staged === decided || active === decided, "commits what a region lacks");
      else assert.equal(active, decided, "a region runs another release");
    }
  },
  eventually: (top, views) =>
    top.value === "idle" &&
    REGIONS.every((name) => outside[name].staged === 0 && views[`site.top.${name}`]?.value === "ready"),
};
