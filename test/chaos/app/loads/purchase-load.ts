/** The customers of each replica. A customer takes a purchase through some visits, and may not wait for their ends. */
import { setTimeout as sleep } from "node:timers/promises";
import { sharedNowMs } from "../../records.js";
import type { Caller } from "../caller.js";
import { between, DAY_MS, pick } from "../plan.js";
import type { Event as PurchaseEvent } from "../purchase.js";
import { type Behaviour, type Visit, WAITS } from "../records.js";
import { longBehaviour } from "./task-load.js";

const PAUSE_MS = 1_200;
/** The operator may have deleted the purchase, and a failure without `onError` pauses it. */
const UNREACHABLE = ["ACTOR_NOT_FOUND", "ACTOR_PAUSED"];
/** Enough that each replica is likely to host some. */
const WAITING_PURCHASES = 24;
/** The deadline and both payments fall between a cut and its failover. */
const DURING_CUT_FAILOVERS = { timely: 0.15, deadline: 0.4, late: 0.5 };

export function startPurchaseLoad(caller: Caller): void {
  void caller.every(PAUSE_MS, () => shop(caller));
}

/**
 * Resolves when some purchases wait for their payments. Half of these then come in time, and half too late. The usual load
 * of a run with `--hosts` is so light that a cut rarely meets a waiting purchase.
 */
export async function payDuringCut(caller: Caller): Promise<void> {
  const purchases = caller.app.actors.of(caller.purchase);
  const { failoverMs } = caller.plan;
  const { timely, deadline, late } = DURING_CUT_FAILOVERS;
  const begin = async (payAfterMs: number): Promise<void> => {
    const actor = caller.nextId("purchase");
    await caller.repeat(() => purchases.create(actor));
    const visit = { ...visitOf(caller, actor, "post"), limitMs: deadline * failoverMs };
    if ((await send(caller, actor, { type: "begin", visit })) === null) return;
    void caller.track(pay(caller, visit, payAfterMs));
  };
  const delays = Array.from({ length: WAITING_PURCHASES }, (_, place) => (place % 2 === 0 ? timely : late));
  await Promise.all(delays.map((failovers) => begin(failovers * failoverMs)));
}

/** Resolves with null if the purchase takes no more events. */
function send(caller: Caller, actor: string, event: PurchaseEvent): Promise<unknown> {
  const purchases = caller.app.actors.of(caller.purchase);
  const idempotencyKey = caller.nextId("send");
  return caller.unless([...UNREACHABLE, "ACTOR_DONE"], () => purchases.send(actor, event, { idempotencyKey }));
}

async function shop(caller: Caller): Promise<void> {
  const { app, plan, random } = caller;
  const purchases = app.actors.of(caller.purchase);
  const actor = caller.nextId("purchase");
  await caller.repeat(() => purchases.create(actor));
  const waitsFor = pick(random, [...WAITS, "task", "run"] as const);
  for (let left = between(random, 1, 3); left > 0 && caller.isRunning; left--) {
    const visit = visitOf(caller, actor, waitsFor === "post" && plan.storage !== "postgres" ? "task" : waitsFor);
    if ((await send(caller, actor, { type: "begin", visit })) === null) return;
    if (visit.waitsFor === "post") await pay(caller, visit, 1.2 * random() * visit.limitMs);
    await sleep(pick(random, [300, 1_000, 3_000]));
    if (random() < 0.15) await send(caller, actor, { type: "leave" });
  }
  if (random() < 0.2) await send(caller, actor, { type: "finish" });
}

function visitOf(caller: Caller, actor: string, waitsFor: Visit["waitsFor"]): Visit {
  const { random } = caller;
  const sentMs = sharedNowMs();
  const forMs = between(random, 100, 1_500);
  const failing: Behaviour = { forMs: 50, failsUntilMs: sentMs + between(random, 1_000, 5_000) };
  const usual = pick<Behaviour>(random, [
    { forMs },
    { forMs },
    { forMs, ignoresSignal: true },
    caller.plan.hasOnlyDeploys === true ? { forMs } : failing,
  ]);
  const behaviour = random() < 0.05 ? longBehaviour(caller) : usual;
  const limitMs = waitsFor !== "post" && random() < 0.2 ? DAY_MS : between(random, 1_000, 3_500);
  return { id: caller.nextId("visit"), actor, waitsFor, behaviour, limitMs, sentMs };
}

/** The transaction has the id of the visit. */
async function pay(caller: Caller, { id, actor }: Visit, afterMs: number): Promise<void> {
  const { app, random } = caller;
  await sleep(afterMs);
  await caller.transact({ id, commits: random() < 0.9, openMs: pick(random, [0, 0, 500]) }, (transaction) =>
    app.actors.of(caller.purchase).post(actor, { type: "paid", visit: id }, { transaction }),
  );
}
