// A child machine that is wrapped in logging logic keeps its timer when the actor moves, or the actor is refused; it does not wait for ever.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, logActors } from "fractal-tree/actors";
import { type AnyActorLogic, createMachine, setup } from "xstate";
import { verdict } from "./kit.js";

const logged: string[] = [];
function withLog(logic: AnyActorLogic): AnyActorLogic {
  return {
    ...logic,
    transition: (snapshot, event, scope) => {
      logged.push(event.type);
      return logic.transition(snapshot, event, scope);
    },
  };
}
const grace = createMachine({
  initial: "waiting",
  states: { waiting: { after: { 3_000: "over" } }, over: { type: "final" } },
});
const machine = setup({ actors: { grace: withLog(grace) } }).createMachine({
  initial: "overdue",
  states: { overdue: { invoke: { id: "grace", src: "grace", onDone: "closed" } }, closed: {} },
});
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const log = memoryLog();
try {
  const plan = actorKind("plan", machine);
  const host = () => actors(node).host([plan], { state: logActors(log, { shards: 1 }) });
  const plans = actors(node).of(plan);
  const first = await host();
  await plans.create("p-1");
  await first.stop();
  await host();

  await plans.until("p-1", "closed", { timeoutMs: 15_000 }).catch(() => {});
  const { value, summary, timers } = await plans.explain("p-1");
  verdict(value === "closed", { value, summary, timers, logged });
} catch (error) {
  verdict(["INVALID_OPTION", "ACTOR_NOT_STORABLE"].includes((error as { code: string }).code), String(error));
}
