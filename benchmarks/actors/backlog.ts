/** A host on which many actors send messages to one at once: how fast that actor takes them, and the host's peak memory. */
import { setTimeout as sleep } from "node:timers/promises";
import { assign, createMachine, enqueueActions } from "xstate";
import { actorKind, actors, type ActorsOf, postgresActors, sendToActor } from "fractal-tree/actors";
import { createNode, memoryTransport } from "fractal-tree";
import { PATIENT, type Role } from "./kit.js";

export interface BacklogInput {
  readonly connectionString: string;
  readonly schema: string;
  readonly shards: number;
}

export interface Backlog {
  readonly senders: number;
  readonly messagesEach: number;
}

const INBOX = "inbox";
const NOTE = { type: "note", text: "x".repeat(200) };

const receiver = actorKind(
  "receiver",
  createMachine({
    context: { received: 0 },
    on: { note: { actions: assign({ received: ({ context }) => context.received + 1 }) } },
  }),
);

const sender = actorKind(
  "sender",
  createMachine({
    types: { events: {} as { type: "write"; count: number } },
    on: {
      write: {
        actions: enqueueActions(({ event, enqueue }) => {
          for (let n = 0; n < event.count; n++) enqueue(sendToActor(receiver, INBOX, NOTE));
        }),
      },
    },
  }),
);

export async function backlog(input: BacklogInput): Promise<Role<Backlog>> {
  const state = postgresActors(input);
  const node = createNode({ path: "shop", transport: memoryTransport(), ...PATIENT });
  await node.start();
  await actors(node).host([sender, receiver], { state });
  const [senders, receivers] = [actors(node).of(sender), actors(node).of(receiver)];
  await receivers.create(INBOX);
  return {
    answer: async ({ senders: count, messagesEach }) => {
      const ids = Array.from({ length: count }, (_, n) => `s-${n}`);
      await Promise.all(ids.map((id) => senders.create(id)));
      const { ms, peakBytes } = await withPeakMemory(async () => {
        await Promise.all(ids.map((id) => senders.send(id, { type: "write", count: messagesEach })));
        await untilReceived(receivers, count * messagesEach);
      });
      return [
        { case: "messages to one actor, rate", unit: "messages/s", value: (1_000 * count * messagesEach) / ms },
        { case: "the host's peak memory", unit: "MB", value: peakBytes / 1e6 },
      ];
    },
    [Symbol.asyncDispose]: () => node.stop().then(() => state.close()),
  };
}

/** Samples the memory, because the peak that the system reports can be that of the parent process. */
async function withPeakMemory(work: () => Promise<void>): Promise<{ readonly ms: number; readonly peakBytes: number }> {
  const startMs = performance.now();
  let peakBytes = process.memoryUsage.rss();
  const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, process.memoryUsage.rss())), 10);
  await work().finally(() => clearInterval(sampler));
  return { ms: performance.now() - startMs, peakBytes };
}

/** Polls, because `until` would add a view for each message to the work that is measured. */
async function untilReceived(receivers: ActorsOf<typeof receiver.machine>, total: number): Promise<void> {
  for (let received = 0, progressAtMs = performance.now(); received !== total; await sleep(20)) {
    const count = (await receivers.get(INBOX))?.context.received ?? 0;
    if (count > received) [received, progressAtMs] = [count, performance.now()];
    if (performance.now() - progressAtMs > PATIENT.commandTimeoutMs)
      throw new Error(`the actor has received ${received} messages instead of ${total}`);
  }
}
