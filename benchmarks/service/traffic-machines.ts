/** The sender and the receiver of numbered events. Both implementations run them. */
import type * as XState from "xstate";
import type { Messaging } from "./machines.js";
import type { Traffic } from "./traffic.js";

export const SENDER = "app";

/** Replaces a receiver's count for good once an event is missing, repeated or out of order. */
const BROKEN = -1;

type Feed = (event: XState.AnyEventObject) => void;

interface Source {
  readonly machine: XState.AnyStateMachine;
  /** Sends all chunks through the running machine. Rejects unless each receiver has got each event once, in order. */
  readonly send: () => Promise<void>;
}

/** The machine takes one step for each event, in which it sends the event to all `targets`. */
export function source(
  xstate: typeof XState,
  send: Messaging["send"],
  targets: readonly string[],
  { textBytes, chunkSize, chunks }: Pick<Traffic, "textBytes" | "chunkSize" | "chunks">,
): Source {
  const text = "x".repeat(textBytes);
  let sent = 0;
  let onConfirmed: (count: number) => void;
  let onStarted: (feed: Feed) => void;
  // A node's machine can start later than the node.
  const started = new Promise<Feed>((resolve) => {
    onStarted = resolve;
  });
  const socket = xstate.fromCallback(({ sendBack }) => onStarted(sendBack));
  const forwardTo = (target: string) =>
    send(
      () => target,
      ({ event }) => event,
    );
  const machine = xstate.createMachine({
    invoke: { src: socket },
    on: {
      item: { actions: targets.map(forwardTo) },
      confirmed: { actions: ({ event }) => onConfirmed(event.count) },
    },
  });

  function sendChunk(feed: Feed): Promise<void> {
    const end = sent + chunkSize;
    let awaited = targets.length;
    return new Promise((resolve, reject) => {
      onConfirmed = (count) => {
        awaited -= 1;
        if (count !== end) reject(new Error(`one of the first ${end} events is missing, repeated or out of order`));
        else if (awaited === 0) resolve();
      };
      for (; sent < end; sent++) feed({ type: "item", serial: sent, isLast: sent === end - 1, text });
    });
  }

  async function sendAll(): Promise<void> {
    const feed = await started;
    for (let chunk = 0; chunk < chunks; chunk++) await sendChunk(feed);
  }

  return { machine, send: sendAll };
}

/** Counts the events that arrive in order, and answers the last one of a chunk with that count. */
export function receiverMachine(xstate: typeof XState, send: Messaging["send"]): XState.AnyStateMachine {
  type Context = { readonly count: number };
  const confirm = send<Context>(
    () => SENDER,
    ({ context }) => ({ type: "confirmed", count: context.count }),
  );
  const countAfter = ({ count }: XState.MachineContext, { serial }: XState.AnyEventObject): Context => ({
    count: serial === count ? count + 1 : BROKEN,
  });
  return xstate.createMachine({
    types: {} as { context: Context },
    context: { count: 0 },
    on: {
      item: [
        {
          guard: ({ event }) => event.isLast,
          actions: [xstate.assign(({ context, event }) => countAfter(context, event)), confirm],
        },
        { actions: xstate.assign(({ context, event }) => countAfter(context, event)) },
      ],
    },
  });
}
