/** Starts, calls, watches and ends live actors through the public API, and records what it sees. */
import type { LiveHandle, LiveView } from "../../../../src/app.js";
import { codeOf, propertyOf } from "../../../../src/base/mishaps.js";
import type { Fleet, Member, Stage } from "./fleet.js";
import { SHORT_WAIT_MS, type Answer, type Call, describe, nameOf, type Start, type Watch } from "./history.js";
import { DESK } from "./machines.js";

const ACTS = { start: 5, storm: 1, send: 6, get: 5, until: 1, here: 2, arm: 1, end: 2, crash: 1, list: 2, desk: 2 };
const WEIGHTED = Object.entries(ACTS).flatMap(([act, weight]) => Array.from({ length: weight }, () => act));

export class Workload {
  readonly #stage: Stage;
  readonly #fleet: Fleet;
  readonly #handles = new Map<Member, (readonly [Start, LiveHandle])[]>();

  constructor(stage: Stage, fleet: Fleet) {
    this.#stage = stage;
    this.#fleet = fleet;
  }

  act(): void {
    const { dice, history } = this.#stage;
    const act = dice.pick(WEIGHTED);
    const id = dice.pick(history.setup.ids);
    if (act === "storm") this.#storm(id);
    else this.#anywhere(0, (member) => this.#perform(act, member, id));
  }

  /** Every replica calls every id. */
  callAll(verb: "get" | "send"): void {
    for (const member of this.#fleet.serving) {
      for (const id of this.#stage.history.setup.ids) this.#in(member, 0, () => this.#perform(verb, member, id));
    }
  }

  async watch(member: Member): Promise<void> {
    const { dice, history } = this.#stage;
    const watch: Watch = {
      id: dice.pick(history.setup.ids),
      replica: member.name,
      calledMs: history.now(),
      yields: [],
    };
    history.watches.push(watch);
    for await (const view of member.connections.watch(watch.id)) {
      const start = view && startOf(view);
      if (watch.yields.at(-1)?.start !== start)
        history.note(`the watch of ${watch.id} in ${member.name} sees ${start}`);
      watch.yields.push({ atMs: history.now(), start });
    }
  }

  /** One device reconnects several times, or all devices reconnect at once. */
  #storm(id: string): void {
    const { dice, history } = this.#stage;
    const withinMs = dice.pick([5, 50, 500]);
    for (const each of dice.chance(0.5) ? [id, id, id, id] : history.setup.ids) {
      this.#anywhere(withinMs, (member) => void this.#start(member, each));
      this.#anywhere(withinMs, (member) => this.#perform(dice.pick(["get", "send"]), member, each));
    }
  }

  #anywhere(withinMs: number, act: (member: Member) => void): void {
    const { serving } = this.#fleet;
    if (serving.length === 0) return;
    const member = this.#stage.dice.pick(serving);
    this.#in(member, withinMs, () => act(member));
  }

  #in(member: Member, withinMs: number, act: () => void): void {
    member.host.clock.setTimeout(() => member.state === "serving" && act(), withinMs * this.#stage.dice.random());
  }

  #perform(act: string, member: Member, id: string): void {
    const { dice, history, kinds } = this.#stage;
    const { connections } = member;
    const wait = { timeoutMs: dice.pick([SHORT_WAIT_MS, 4 * history.setup.failoverMs]) };
    const send = (type: string) => (number: number) => connections.send(id, { type, number }, wait).then(answerOf);
    switch (act) {
      case "start":
        return void this.#start(member, id);
      case "send":
        for (let left = dice.pick([1, 1, 3]); left > 0; left--) this.#call("send", member, id, send("add"));
        return;
      case "crash":
        return this.#call("crash", member, id, send("crash"));
      case "get":
        return this.#call("get", member, id, () => connections.get(id, wait).then(answerOf));
      case "until":
        return this.#call("until", member, id, () => connections.until(id, () => true, wait).then(answerOf));
      case "list":
        this.#call("count", member, "", async () => ({ type: "total", total: (await connections.count(wait)).total }));
        return this.#call("list", member, "", async () => {
          const rows = await connections.list(wait);
          const short = rows.map((row) => ({ id: row.id, value: row.value, replica: row.replica.split(".")[2] ?? "" }));
          return { type: "rows", rows: short };
        });
      case "desk":
        if (!history.setup.hasDurable) return;
        return void member.app.actors
          .of(kinds.desk)
          .send(DESK, { type: "call", id, number: history.nextNumber() })
          .catch(() => {});
      default:
        return this.#useHandle(act, member);
    }
  }

  #useHandle(act: string, member: Member): void {
    const { dice, history } = this.#stage;
    // The handles of ended actors are among them, for late stops.
    const recent = this.#handles.get(member)?.slice(-3) ?? [];
    if (recent.length === 0) return;
    const [start, handle] = dice.pick(recent);
    if (act === "end") {
      history.note(`${nameOf(start)} is to end`);
      start.stopCalledMs = Math.min(start.stopCalledMs, history.now());
      // An event waits for the end of a restart's backoff, so only a stop ends the actor then.
      const stops = dice.chance(0.7) || start.invocations === 0;
      (stops ? handle.stop() : handle.send({ type: "hangUp" })).catch(() => {});
    } else if (start.end !== null || start.invocations === 0) return;
    else if (act === "arm") handle.send({ type: "arm", number: start.timers.length }).catch(() => {});
    else this.#call("here", member, start.id, (number) => handle.send({ type: "add", number }).then(answerOf));
  }

  async #start(member: Member, id: string): Promise<void> {
    const { history } = this.#stage;
    const start: Start = {
      number: history.nextNumber(),
      id,
      replica: member.name,
      calledMs: history.now(),
      wallMs: Math.floor(member.host.clock.wallNow()),
      resolvedMs: Infinity,
      stopCalledMs: Infinity,
      endedMs: Infinity,
      end: null,
      invocations: 0,
      bootsMs: [],
      crashesMs: [],
      states: [],
      applied: [],
      timers: [],
      notes: [],
    };
    history.starts.push(start);
    history.note(`${nameOf(start)}, at the wall time ${start.wallMs % 1e7}`);
    try {
      const handle = await member.connections.start(id, start);
      start.resolvedMs = history.now();
      history.note(`${nameOf(start)} has resolved`);
      this.#handles.set(member, [...(this.#handles.get(member) ?? []), [start, handle]]);
      history.ended(start, await handle.ended);
    } catch (error) {
      history.breaks("outage", `${nameOf(start)} was rejected: ${String(error)}`);
    }
  }

  #call(verb: Call["verb"], { name }: Member, id: string, ask: (number: number) => Promise<Answer>): void {
    const { history } = this.#stage;
    const number = history.nextNumber();
    const call: Call = { number, verb, id, replica: name, calledMs: history.now(), answeredMs: Infinity, answer: null };
    const record = (answer: Answer): void => {
      call.answer = answer;
      call.answeredMs = history.now();
      history.note(describe(call));
    };
    history.calls.push(call);
    ask(number).then(record, (error: unknown) =>
      record({ type: "error", code: codeOf(error) ?? String(error), outcome: propertyOf(error, "outcome") }),
    );
  }
}

/** A crashed actor's view may have no context. */
function startOf(view: LiveView): number {
  return (view.context as { readonly start: number } | undefined)?.start ?? 0;
}

function answerOf(view: LiveView | null): Answer {
  return view === null ? { type: "null" } : { type: "view", start: startOf(view) };
}
