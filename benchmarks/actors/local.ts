/** One process that sends events and stores their results: through a host of its own, or by hand. */
import * as xstate from "xstate";
import { actorKind, logActors, postgresActors } from "fractal-tree/actors";
import { raftLog } from "fractal-tree/raft";
import { scratchFolder } from "../../test/log/raft/folders.js";
import { countAllocation } from "../harness/allocation.js";
import { byHand, type Sender } from "./by-hand.js";
import { hostAlone, order, type Role, sendTo } from "./kit.js";
import { actorIds, type Load, rateOf, sendEvents } from "./load.js";
import { type Contents, largeContents, orderMachine } from "./order.js";

export interface LocalInput {
  readonly variant: "PostgreSQL" | "with history" | "folder" | "by hand" | "bare UPDATE";
  readonly connectionString: string;
  readonly shards: number;
  /** The most events that will be in flight. */
  readonly inFlight: number;
  /** Whether each order has a context of 50 kB. */
  readonly isLarge?: boolean;
}

export async function local(input: LocalInput): Promise<Role<Load>> {
  const sender = await senderOf(input);
  return {
    answer: async (load) => {
      // A process that has waited for its turn has a shrunken heap and has lost compiled code.
      if (load.operations === null) await sendEvents(sender.send, { ...load, durationMs: load.durationMs / 3 });
      const stopCounting = countAllocation();
      const sent = await sendEvents(sender.send, load);
      const allocation = {
        case: `${load.inFlight} in flight, allocation`,
        unit: "kB/event",
        value: stopCounting() / 1_000 / sent.events,
      };
      const cpu = {
        case: `${load.inFlight} in flight, CPU per event`,
        unit: "µs",
        value: sent.cpuMicros / sent.events,
      };
      const readings = [rateOf(load, sent), cpu, allocation];
      return input.isLarge === true
        ? readings.map((each) => ({ ...each, case: `50 kB contexts, ${each.case}` }))
        : readings;
    },
    [Symbol.asyncDispose]: () => sender[Symbol.asyncDispose](),
  };
}

function kindOf(variant: LocalInput["variant"], contents: Contents | undefined): Parameters<typeof hostAlone>[2] {
  if (variant === "with history") return actorKind("audited-order", order.machine, { history: {} });
  return contents === undefined ? order : actorKind("large-order", orderMachine(xstate, contents));
}

async function senderOf({ variant, connectionString, shards, inFlight, isLarge }: LocalInput): Promise<Sender> {
  const ids = actorIds(inFlight);
  const contents = isLarge === true ? largeContents() : undefined;
  if (variant === "by hand") return byHand("by_hand", connectionString, ids, contents);
  if (variant === "bare UPDATE") return byHand("bare", connectionString, ids, contents);
  const folder = variant === "folder" ? scratchFolder() : null;
  const log = folder === null ? null : raftLog({ dir: folder.path, silenceMs: 120_000 });
  const host = await hostAlone(
    log === null ? postgresActors({ connectionString, schema: "alone", shards }) : logActors(log),
    undefined,
    kindOf(variant, contents),
  );
  await Promise.all(ids.map(async (id) => void (await host.orders.create(id))));
  return {
    send: sendTo(host.orders),
    [Symbol.asyncDispose]: async () => {
      await host[Symbol.asyncDispose]();
      await log?.close();
      folder?.[Symbol.dispose]();
    },
  };
}
