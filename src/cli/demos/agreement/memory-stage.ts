/** All in one process: each actor has a way of its own to the others, so that one can die alone. */
import { memoryLog, memoryTransport } from "../../../index.js";
import { SeverableLog } from "../severable-log.js";
import { SeverableTransport } from "../severable-transport.js";
import { stand, Writer } from "./actors.js";
import type { Stage, StageOptions } from "./stage.js";

interface Actor {
  /** Cuts it off from all others. */
  sever(): void;
  /** Resolves when nothing is left of it; the dead are ended with the others. */
  end(): Promise<void>;
}

/** Silence after which the root is doubted, and how long a silent process keeps its locks, milliseconds. */
const LOCAL_SILENCE_MS = 400;
const LOCAL_LEASE_MS = 1_500;
/** What the writers get for their end, milliseconds. */
const SHUTDOWN_MS = 1_000;

export function memoryStage({ url, tell }: StageOptions): Stage {
  const [broker, sharedLog] = [memoryTransport(), memoryLog()];
  const actors = new Map<string, Actor>();
  const dead: Actor[] = [];
  const breakage = new AbortController();
  const add = (name: string, actor: Actor, work: Promise<void>): void => {
    actors.set(name, actor);
    work.catch((error: unknown) => {
      // What is left of the dead fails, as it must.
      if (actors.get(name) === actor) breakage.abort(error);
    });
  };
  return {
    description: "in one process, over memory",
    broken: breakage.signal,
    candidate(name) {
      const transport = new SeverableTransport(broker);
      const log = new SeverableLog(sharedLog, LOCAL_SILENCE_MS);
      const life = new AbortController();
      const ended = stand({ name, transport, log, leaseMs: LOCAL_LEASE_MS, signal: life.signal, tell });
      const sever = (): void => {
        transport.sever();
        log.sever();
        life.abort();
      };
      const end = (): Promise<void> => {
        life.abort();
        return ended;
      };
      add(name, { sever, end }, ended);
    },
    writer(name, task) {
      const transport = new SeverableTransport(broker);
      const writer = new Writer({ name, transport, url, task, tell });
      const end = (): Promise<void> => writer.node.stop({ timeoutMs: SHUTDOWN_MS });
      add(name, { sever: () => transport.sever(), end }, writer.run());
    },
    async kill(name) {
      const actor = actors.get(name);
      actors.delete(name);
      if (actor !== undefined) dead.push(actor);
      actor?.sever();
      return "cut off without a word";
    },
    async [Symbol.asyncDispose]() {
      const all = [...dead, ...actors.values()];
      actors.clear();
      // Candidates came first: the writers need them to the last.
      for (const actor of all.toReversed()) await actor.end();
      await broker.close();
    },
  };
}
