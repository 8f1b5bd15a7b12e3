/** Makes the requests of a program. None is repeated or has a deadline of its own, so any rejection shows. */
import type { AnyEventObject } from "xstate";
import { declarationsOf } from "./application.js";
import type { Fleet, Replica } from "./fleet.js";
import type { Request, RequestKind } from "./program.js";
import { sleep } from "./work.js";

type Handler = (replica: Replica, request: Request, fleet: Fleet) => Promise<unknown>;

const LOOK_MS = 100;

const HANDLERS: Readonly<Record<RequestKind, Handler>> = {
  send: (replica, request) => send(replica, request, "add"),
  refund: (replica, request) => send(replica, request, "refund"),
  post: (replica, request, fleet) => post(replica, request, fleet, "add"),
  postRefund: (replica, request, fleet) => post(replica, request, fleet, "refund"),
  ask: ({ app, kinds }, request) => app.actors.of(kinds.account).ask(request.account, eventOf(request, "reserve")),
  order: async ({ app, kinds }, request) => void (await app.actors.of(kinds.order).create(request.mark, request)),
  task: async (replica, { mark, workMs }, { web }) => {
    await replica.app.tasks.create(declarationsOf(replica).job, { mark, workMs }, { id: mark });
    answer(web, `the result of ${mark}`, web.app.tasks.result(mark));
  },
  run: async (replica, { mark, workMs }, { web }) => {
    await replica.app.workflows.of(declarationsOf(replica).shipping).start({ mark, workMs }, { id: mark });
    answer(web, `the result of ${mark}`, web.app.workflows.result(mark));
  },
  review: async ({ app, clock }, { mark, workMs }) => {
    await app.workflows.start("review", { id: mark });
    await sleep(clock, workMs);
    await app.workflows.signal(mark, "approved", { by: "ada", team: "sales" });
  },
  // The web process lacks the schemas, so a worker checks the signal after the commit.
  queuedReview: async (_, { mark, workMs }, { web, serving, storage }) => {
    const value = serving.some(({ change }) => change === "schema") ? { by: "ada", team: "sales" } : { by: "ada" };
    await web.app.workflows.start("review", { id: mark });
    const transaction = storage.signals.begin();
    await web.app.workflows.signal(mark, "approved", value, { transaction });
    await sleep(web.clock, workMs);
    storage.signals.commit(transaction);
  },
  lock: async ({ app, books, clock }, { account, workMs }) => {
    await using held = await app.locks.acquire(account);
    await books.alone(`the holder of ${account}`, () => sleep(clock, workMs));
    return held.isHeld;
  },
  live: async ({ app, kinds, name }, request) => {
    await app.live.of(kinds.screen).send("main", eventOf(request, "show"));
    await app.live.of(kinds.session).send(name, eventOf(request, "add"));
  },
  broadcast: ({ app, kinds }, request) => app.live.of(kinds.screen).room("lobby").broadcast(eventOf(request, "show")),
};

/** Makes the request in a process that serves. A new event waits until a replica with the new code does. */
export async function makeRequest(fleet: Fleet, request: Request): Promise<void> {
  const isNew = request.kind === "refund" || request.kind === "postRefund";
  const callers = (): Replica[] => fleet.serving.filter(({ change }) => !isNew || change === "event");
  while (callers().length === 0) await sleep(fleet.web.clock, LOOK_MS);
  const replica = callers()[request.caller % callers().length] as Replica;
  replica.books.note(`${replica.name} takes ${request.mark}`);
  answer(replica, request.mark, HANDLERS[request.kind](replica, request, fleet));
}

/** Books the outcome of a call. The replica's stop waits for it. */
function answer({ books, requests }: Replica, name: string, call: Promise<unknown>): void {
  const answered: Promise<void> = call
    .then(
      (value) => books.set("answered", `the answer to ${name}`, typeof value === "object" ? "ok" : (value ?? "ok")),
      (error: unknown) => books.breaks("answered", `${name} failed: ${String(error)}`),
    )
    .finally(() => requests.delete(answered));
  requests.add(answered);
}

function eventOf({ account, mark }: Request, type: string): AnyEventObject {
  return { type, account, mark };
}

function send({ app, kinds }: Replica, request: Request, type: string): Promise<unknown> {
  return app.actors.of(kinds.account).send(request.account, eventOf(request, type));
}

function post({ app, kinds }: Replica, request: Request, { storage }: Fleet, type: string): Promise<void> {
  const transaction = storage.signals.begin();
  return app.actors.of(kinds.account).post(request.account, eventOf(request, type), { transaction });
}
