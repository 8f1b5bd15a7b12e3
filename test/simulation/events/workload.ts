/** Plans the sends: each flow sends steadily, sometimes a burst or a large event, and densely when a node is about to end. */
import { Dice } from "../fleet/dice.js";
import type { Order } from "./machine.js";
import type { Fault, Flow, Plan } from "./plan.js";

export interface TimedOrder extends Order {
  /** Counts from the start of the flows. */
  readonly atMs: number;
}

const LARGE_BYTES = [9_000, 40_000, 150_000];
/** The dense sends reach well beyond what a kill may lose. */
const DENSE = { beforeMs: 400, afterMs: 800, everyMs: 40 };

export function ordersOf(plan: Plan, seed: number): TimedOrder[] {
  const dice = new Dice(seed * 4 + 3);
  const bursts = [0, 1].map(() => orderOf(dice.pick(plan.flows), dice.random() * plan.flowingMs, dice.pick([20, 300])));
  return [
    ...plan.flows.flatMap((flow) => steadyOrders(dice, flow, plan.flowingMs)),
    ...bursts,
    ...plan.faults.flatMap((fault) => ordersAround(dice, fault, plan)),
  ];
}

function steadyOrders(dice: Dice, flow: Flow, flowingMs: number): TimedOrder[] {
  const orders: TimedOrder[] = [];
  for (let atMs = dice.random() * flow.everyMs; atMs < flowingMs; atMs += flow.everyMs)
    orders.push({ ...orderOf(flow, atMs), bytes: dice.chance(0.005) ? dice.pick(LARGE_BYTES) : 0 });
  return orders;
}

/** A slow receiver gets more than it can take, and a process that ends may just have sent a burst. */
function ordersAround(dice: Dice, { kind, victims, atMs }: Fault, { flows, places }: Plan): TimedOrder[] {
  if (kind === "slowReceiver")
    return [orderOf(dice.pick(flows.filter(({ to }) => victims.includes(to))), atMs + 1, dice.pick([50, 300]))];
  if (kind !== "kill" && kind !== "stop" && kind !== "move") return [];
  const orders: TimedOrder[] = [];
  for (const flow of flows.filter(() => dice.chance(0.5)))
    for (let offsetMs = -DENSE.beforeMs; offsetMs < DENSE.afterMs; offsetMs += DENSE.everyMs)
      orders.push(orderOf(flow, atMs + offsetMs + dice.random() * DENSE.everyMs));
  const ending = places.filter(({ processes }) => processes.some((name) => victims.includes(name)));
  const outgoing = flows.filter(({ from }) => ending.some(({ path }) => path === from));
  if (outgoing.length > 0 && dice.chance(0.5))
    orders.push(orderOf(dice.pick(outgoing), atMs - 1, dice.pick([100, 3_000])));
  return orders;
}

function orderOf(flow: Flow, atMs: number, count = 1): TimedOrder {
  return { type: "order", flow, atMs, count, bytes: 0 };
}
