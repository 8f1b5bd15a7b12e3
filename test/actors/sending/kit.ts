/** Senders, and receivers of all three kinds that write what they get into one list. */
import { type AnyEventObject, type AnyStateMachine, createMachine } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind, task } from "../../../src/app.js";
import { machineAt, type Node, operation } from "../../../src/index.js";
import { logbook } from "../../tree/node/kit.js";
import { Cluster, type ClusterOptions } from "../cluster/kit.js";

export const CREATE = { create: {} };
export const mail = task("mail", operation<unknown, void>());

/** Returns an event with the `n` of the event that has caused it. */
export const note = ({ event }: { readonly event: AnyEventObject }) => ({ type: "note", n: event["n"] as unknown });

/** Runs the actions at `go`, and also at `finish`, which is its last step. */
export function sender(...actions: readonly unknown[]): AnyStateMachine {
  const states = { open: { on: { go: { actions }, finish: { target: "done", actions } } }, done: { type: "final" } };
  return createMachine({ initial: "open", states } as never);
}

export function receivers() {
  const heard = { node: [] as unknown[], live: [] as unknown[], durable: [] as unknown[] };
  const into = (list: unknown[]): AnyStateMachine =>
    createMachine({ on: { note: { actions: ({ event }) => void list.push(event["n"]) } } });
  const [live, durable] = [liveKind("socket", into(heard.live)), actorKind("bill", into(heard.durable))];
  return { heard, into, machine: into(heard.node), live, durable };
}

/** The root `shop`, and `shop.host` with the receivers: its own machine, the live actor `x`, and the durable kind. */
export async function tree(options: ClusterOptions & { readonly host?: object } = {}) {
  const cluster = new Cluster(options);
  const { lines, texts, logger } = logbook();
  const made = receivers();
  const add = async (name: string, own: object = {}): Promise<Node> => {
    const node = cluster.node(name, { logger, ...own });
    await cluster.settle(node.until("SYNCHRONIZED"));
    return node;
  };
  const host = await add("host", { machine: made.machine, ...options.host });
  await cluster.settle(actors(host).host([made.durable], { state: cluster.state }));
  await cluster.settle(liveActors(host).of(made.live).start("x"));
  /** Sends an event as the root, which every rule allows, and waits until its consequences have arrived. */
  const tell = async (path: string, type: string, n?: unknown): Promise<void> => {
    await cluster.settle(machineAt(cluster.root, path).send({ type, n }));
    await cluster.world.run(500);
  };
  const logged = (event: string) => lines.filter((line) => line["event"] === event);
  return { ...made, cluster, world: cluster.world, host, add, tell, logged, lines, texts };
}
