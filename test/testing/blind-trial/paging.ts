// A monitor raises alerts at a durable incident, which rings a live phone, and then a siren, until a person has seen it.
import assert from "node:assert/strict";
import { always, type Bug, isCurrent, type Protocol, repeat, SUCCEEDS } from "./protocol.js";

type Numbered = { n: number };
const INCIDENT = "incident/db";

const fresh = () => ({ seen: [] as number[], isSounding: false });
const outside = fresh();
const see = ({ context }: { context: Numbered }) => void (outside.seen = [...new Set([...outside.seen, context.n])]);

const bugs = {
  // The monitor's repeats start the time to escalate again, which shows only when the phone is gone.
  repeatDelaysSiren: { cause: "race", effect: "moving", proof: "crash phone/ada; send alert" },
  // The phone's answer to an alert that the siren has settled counts for the next alert.
  takesOldAnswer: {
    cause: "race",
    effect: "wrong",
    proof:
      "hold phone/ada>incident/db; send alert; finish phone/ada; wait 5300; finish siren; send alert; release phone/ada>incident/db",
  },
  // The incident does not wait until the siren is quiet.
  trustsSiren: {
    cause: "race",
    effect: "wrong",
    proof: "send alert; wait 5300; hold incident/db>siren; finish phone/ada",
  },
  // A repeat that crosses the answer opens the incident again.
  repeatReopens: {
    cause: "race",
    effect: "wrong",
    proof: "send alert; hold top>incident/db; wait 4300; finish phone/ada; release top>incident/db",
  },
  // The incident takes the phone's receipt for the person's answer.
  takesReceipt: { cause: "plain", effect: "wrong", proof: "send alert" },
} satisfies Record<string, Bug>;

export const paging: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["alert"],
  outcomes: SUCCEEDS,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const p = wiring.part<Numbered>("phone/ada");
    p.live({
      context: { n: 0 },
      initial: "silent",
      on: {
        ring: {
          target: ".ringing",
          actions: [p.set(({ event }) => ({ n: event.n })), p.answer(INCIDENT, "delivered")],
        },
      },
      states: {
        silent: {},
        ringing: { invoke: { src: "work", onDone: { target: "silent", actions: [see, p.tell(INCIDENT, "seen")] } } },
      },
    });

    const i = wiring.part<Numbered>(INCIDENT);
    const isAnswer = bug === "takesOldAnswer" ? always : isCurrent;
    const resolve = { target: "closed", actions: i.tell("top", "resolved") };
    i.durable({
      context: { n: 0 },
      initial: "closed",
      states: {
        closed: {
          on: {
            raise: [
              {
                guard: ({ context, event }) => event.n > context.n || bug === "repeatReopens",
                target: "paging",
                actions: [i.set(({ event }) => ({ n: event.n })), i.tell("phone/ada", "ring")],
              },
              { actions: i.answer("top", "resolved") },
            ],
          },
        },
        paging: {
          after: { 5_000: "escalated" },
          on: {
            seen: { guard: isAnswer, ...resolve },
            delivered: bug === "takesReceipt" ? resolve : {},
            raise: bug === "repeatDelaysSiren" ? { target: "paging", reenter: true } : {},
          },
        },
        escalated: {
          entry: i.tell("siren", "sound"),
          after: repeat(5_000, "escalated"),
          on: { seen: { guard: isAnswer, target: "silencing" } },
        },
        silencing: {
          entry: i.tell("siren", "hush"),
          after: repeat(2_000, "silencing"),
          on: { hushed: { guard: isCurrent, ...resolve } },
          always: bug === "trustsSiren" ? resolve : [],
        },
      },
    });

    const top = wiring.part<Numbered>("top");
    const machine = top.machine({
      context: { n: 0 },
      initial: "calm",
      states: {
        calm: { on: { alert: { target: "alerting", actions: top.set(({ context }) => ({ n: context.n + 1 })) } } },
        alerting: {
          entry: top.tell(INCIDENT, "raise"),
          after: repeat(4_000, "alerting"),
          on: { resolved: { guard: isCurrent, target: "calm" } },
        },
      },
    });

    const s = wiring.part<Numbered>("siren");
    const sound = {
      target: "sounding",
      actions: [s.set(({ event }) => ({ n: event.n })), () => void (outside.isSounding = true)],
    };
    const siren = s.child({
      context: { n: 0 },
      initial: "waiting",
      on: {
        hush: { target: ".waiting", actions: [() => void (outside.isSounding = false), s.answer(INCIDENT, "hushed")] },
      },
      states: {
        waiting: { on: { sound } },
        sounding: { invoke: { src: "work", onDone: { target: "waiting", actions: [see, s.tell(INCIDENT, "seen")] } } },
      },
    });
    return { machine, children: [siren] };
  },
  check(top, views) {
    if (top.value !== "calm") return;
    const { n } = top.context as Numbered;
    assert.ok(n === 0 || outside.seen.includes(n), "nobody has seen a resolved alert");
    assert.ok(!outside.isSounding, "the siren sounds without an alert");
    assert.equal(views[INCIDENT]?.value ?? "closed", "closed", "an incident is open without an alert");
  },
  eventually: (top) => top.value === "calm",
};
