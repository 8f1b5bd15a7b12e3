/** A caller sends numbered events to one durable actor or to many. Each actor's context shows which it has applied. */
import { assign, setup } from "xstate";
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import { drawLoad, type Load, offer, perSecond } from "../load.js";
import type { Measures } from "../measures.js";
import { wholeBetween } from "../ranges.js";

export interface ActorsProgram {
  readonly kind: "actors";
  readonly actors: number;
  readonly hosts: readonly string[];
  readonly eventBytes: number;
  readonly timeoutMs: number;
  /** Whether the caller sends a failed event once more, under the same idempotency key. */
  readonly retries: boolean;
  readonly load: Load;
  readonly conditions: Conditions;
}

const SHARDS = 2;
/** Enough for the last setback to end, and for another host to take over. */
const READ_WITHIN_MS = 90_000;

/** The context has one mark, such as `;17`, for each applied event. A string is cheaper to store than a list. */
const journal = setup({
  types: { context: {} as { marks: string }, events: {} as { type: "add"; number: number; padding: string } },
}).createMachine({
  context: { marks: "" },
  on: { add: { actions: assign({ marks: ({ context, event }) => `${context.marks};${event.number}` }) } },
});

export function drawActors(dice: Dice): ActorsProgram {
  const load = drawLoad(dice, wholeBetween(dice, 50, 600), wholeBetween(dice, 2_000, 30_000));
  const hosts = dice.chance(0.3) ? ["a", "b"] : ["a"];
  const eventBytes = wholeBetween(dice, 10, 5_000);
  const bytesPerSecond = perSecond(load) * (eventBytes + 1_000);
  const processes = ["root", ...hosts];
  const actors = dice.chance(0.4) ? 1 : wholeBetween(dice, 2, 30);
  const timeoutMs = wholeBetween(dice, 500, 30_000);
  return {
    kind: "actors",
    actors,
    hosts,
    eventBytes,
    timeoutMs,
    retries: dice.chance(0.3),
    load,
    conditions: drawConditions(dice, { forMs: load.forMs, bytesPerSecond, timeoutMs, processes, hasStorage: true }),
  };
}

export async function runActors(deployment: Deployment, program: ActorsProgram): Promise<Measures> {
  const { api, world, storage } = deployment;
  const { load, timeoutMs } = program;
  const kind = api.actorKind("journal", journal);
  const journals = () => api.actors(world.node("web")).of(kind);
  const ids = Array.from({ length: program.actors }, (_, index) => `journal-${index}`);
  deployment.addRoot();
  deployment.add("web", { node: () => ({ path: "shop.web" }) });
  for (const id of program.hosts) {
    deployment.add(id, {
      node: () => ({ path: `shop.${id}` }),
      main: (node, { clock }) =>
        api.actors(node).host([kind], { state: api.logActors(storage.logOf(clock), { shards: SHARDS }) }),
    });
  }
  await deployment.start();
  const creations = ids.map((id) => journals().create(id));
  await deployment.settle(creations, READ_WITHIN_MS);
  const conditions = applyConditions(deployment, program.conditions);

  const padding = "x".repeat(program.eventBytes);
  const sends = offer(deployment, load, async (number) => {
    const options = program.retries ? { timeoutMs, idempotencyKey: `event-${number}` } : { timeoutMs };
    const send = () => journals().send(`journal-${number % ids.length}`, { type: "add", number, padding }, options);
    await (program.retries ? send().catch(send) : send());
    return number;
  });
  const answered = await deployment.settle(sends, load.forMs + 2 * timeoutMs);

  await conditions.recover();
  const reads = ids.map((id) => journals().get(id, { timeoutMs: READ_WITHIN_MS }));
  const views = await deployment.settle(reads, READ_WITHIN_MS);
  const applied = views.flatMap((view) => view?.context.marks.split(";").slice(1).map(Number) ?? []);
  const distinct = new Set(applied);
  return {
    answers: { kind: "answers", count: answered.length, of: load.count },
    "kept events": {
      kind: "kept data",
      count: answered.filter((number) => distinct.has(number)).length,
      of: load.count,
    },
    "repeated events": { kind: "repeated effects", count: applied.length - distinct.size, of: load.count },
  };
}
