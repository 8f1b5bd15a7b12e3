// Stop and wait: a sender uploads three chunks through a relay, which must dial first, to a disk.
import assert from "node:assert/strict";
import { always, type Bug, isCurrent, MAY_FAIL, type Protocol, repeat, type Step } from "./protocol.js";

/** `n` is the first chunk without an acknowledgement. */
type Sender = { n: number };
const CHUNKS = 3;

const fresh = () => ({ chunks: [] as number[] });
const outside = fresh();

const bugs = {
  // The disk takes a repeat of its last chunk for a new one.
  appendsRepeat: { cause: "race", effect: "wrong", proof: "finish relay; hold relay>top; send upload; wait 2200" },
  // A repeated acknowledgement counts for the next chunk.
  takesAnyAck: {
    cause: "race",
    effect: "wrong",
    proof: "finish relay; hold relay>top; send upload; wait 2200; hold top>relay; release relay>top",
  },
  // The relay saves bandwidth by forwarding each chunk once.
  relayDropsRepeat: {
    cause: "race",
    effect: "moving",
    proof: "finish relay; hold relay>disk; send upload; crash disk deaf",
  },
  // The sender resumes after the chunk that it has sent last.
  resumeSkips: { cause: "plain", effect: "wrong", proof: "send upload; send pause; send upload" },
  // Each chunk that the relay cannot forward starts its backoff again, which is longer than the sender's.
  backoffNeverEnds: { cause: "plain", effect: "moving", proof: "fail relay; send upload" },
} satisfies Record<string, Bug>;

export const upload: Protocol<keyof typeof bugs> = {
  bugs,
  samples: ["upload", "pause"],
  outcomes: MAY_FAIL,
  outside,
  reset: () => void Object.assign(outside, fresh()),
  build(wiring, bug) {
    const top = wiring.part<Sender>("top");
    const next = top.set(({ context }) => ({ n: context.n + 1 }));
    const isAck = bug === "takesAnyAck" ? always : isCurrent;
    const machine = top.machine({
      context: { n: 1 },
      initial: "idle",
      states: {
        idle: { on: { upload: "sending" } },
        sending: {
          entry: top.tell("relay", "chunk"),
          after: repeat(2_000, "sending"),
          on: {
            ack: [
              { guard: (step) => isAck(step) && step.context.n >= CHUNKS, target: "uploaded", actions: next },
              { guard: isAck, target: "sending", reenter: true, actions: next },
            ],
            pause: "paused",
          },
        },
        paused: { on: { upload: { target: "sending", actions: bug === "resumeSkips" ? next : [] } } },
        uploaded: {},
      },
    });

    const r = wiring.part<{ n: number }>("relay");
    const relay = r.child({
      context: { n: 0 },
      initial: "dialing",
      states: {
        dialing: { invoke: { src: "work", onDone: "online", onError: "backoff" } },
        backoff: {
          after: { 5_000: "dialing" },
          on: bug === "backoffNeverEnds" ? { chunk: { target: "backoff", reenter: true } } : {},
        },
        online: {
          on: {
            chunk: {
              guard: (step) => bug !== "relayDropsRepeat" || !isCurrent(step),
              actions: [r.set(({ event }) => ({ n: event.n })), r.answer("disk", "chunk")],
            },
            ack: { actions: r.answer("top", "ack") },
          },
        },
      },
    });

    const d = wiring.part("disk");
    const isNew = ({ event }: Step<unknown>) =>
      event.n === outside.chunks.length + 1 || (bug === "appendsRepeat" && event.n === outside.chunks.length);
    const disk = d.child({
      on: {
        chunk: [
          { guard: isNew, actions: [({ event }) => void outside.chunks.push(event.n), d.answer("relay", "ack")] },
          { guard: ({ event }) => event.n <= outside.chunks.length, actions: d.answer("relay", "ack") },
        ],
      },
    });
    return { machine, children: [relay, disk] };
  },
  check(top) {
    assert.ok(
      outside.chunks.every((n, index) => n === index + 1),
      "the file is corrupt",
    );
    assert.ok((top.context as Sender).n - 1 <= outside.chunks.length, "a chunk counts as stored, but is not");
  },
  eventually: (top) => top.value !== "sending",
};
