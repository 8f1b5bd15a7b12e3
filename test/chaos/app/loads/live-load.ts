/** The live actors of each replica: devices that connect, reconnect elsewhere, hang up, and are called. */
import * as library from "fractal-tree/app";
import { createMachine } from "xstate";
import type { ProcessJournal } from "../../process-journal.js";
import { sharedNowMs } from "../../records.js";
import { type Caller, codeOf } from "../caller.js";
import { pick } from "../plan.js";
import type { AppEvent } from "../records.js";

const DEVICES = ["d1", "d2", "d3", "Köln/CP 7.a"];
const PAUSES_MS = { connect: 1_500, send: 500, get: 400 };
/** The share of connections that end by themselves, and how long they last at most. */
const HANG_UPS = 0.3;
const HANG_UP_MS = 2_000;
const WAIT = { timeoutMs: 5_000 };
const EXPECTED: ReadonlySet<string> = new Set(["ACTOR_NOT_FOUND", "ACTOR_UNAVAILABLE"]);

interface Connection {
  readonly start: string;
  readonly journal: ProcessJournal<AppEvent>;
}

const machine = createMachine({
  types: {} as { context: Connection; input: Connection; events: { type: "frame"; number: number; from: string } },
  context: ({ input }) => input,
  on: {
    frame: {
      actions: ({ context: { start, journal }, event: { number, from } }) =>
        journal.write({ type: "liveApplied", start, from, number }),
    },
  },
});

type Devices = library.LiveActorsOf<typeof machine, string>;

export function startLiveLoad(caller: Caller, replica: string): void {
  const devices = caller.app.live.of(library.liveKind("device", machine, { publicContext: ({ start }) => start }));
  let frames = 0;
  const send = (id: string): Promise<void> => {
    const number = ++frames;
    return call(caller, id, number, () => devices.send(id, { type: "frame", number, from: replica }, WAIT));
  };
  const anyDevice = (): string => pick(caller.random, DEVICES);
  void caller.every(PAUSES_MS.connect, () => connect(caller, devices, anyDevice()));
  void caller.every(PAUSES_MS.send, () => {
    const id = anyDevice();
    return Promise.all([send(id), send(id)]);
  });
  void caller.every(PAUSES_MS.get, () => {
    const id = anyDevice();
    return call(caller, id, null, () => devices.get(id, WAIT));
  });
}

async function connect(caller: Caller, devices: Devices, id: string): Promise<void> {
  const { journal, random } = caller;
  const start = caller.nextId("connection");
  journal.write({ type: "liveStarting", start, id });
  const here = await devices.start(id, { start, journal });
  journal.write({ type: "liveStarted", start });
  void here.ended.then((end) => journal.write({ type: "liveEnded", start, end }));
  if (random() < HANG_UPS) setTimeout(() => void here.stop(), random() * HANG_UP_MS);
}

async function call(
  { journal }: Caller,
  id: string,
  number: number | null,
  ask: () => Promise<{ readonly context: string } | null>,
): Promise<void> {
  const answered = { type: "liveAnswered", id, number, calledMs: sharedNowMs() } as const;
  try {
    const view = await ask();
    journal.write({ ...answered, start: view?.context ?? null });
  } catch (error) {
    if (!EXPECTED.has(codeOf(error))) throw error;
    const { outcome } = error as { readonly outcome: string };
    journal.write({ ...answered, start: null, error: { code: codeOf(error), outcome } });
  }
}
