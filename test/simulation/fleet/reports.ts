/** Makes the members of a fleet report their state, and judges what their parents get. */
import { lastToken } from "../../../src/tree/protocol/path.js";
import type { Fleet, Member } from "./fleet.js";

const PLAIN_REPORT = "plain";
/** The promised 100 ms, and the way over a network without faults. */
const ARRIVAL_MS = 105;

export class Reports {
  readonly #fleet: Fleet;
  /** Each state is the member's name and a number that grows. */
  readonly #states = new Map<Member, string>();
  #changes = 0;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    fleet.observers.push((member) => this.#watch(member));
  }

  change(member: Member): void {
    const state = `${member.name} ${++this.#changes}`;
    this.#states.set(member, state);
    member.node.setReported(state);
  }

  /** Yields each member below `top` whose parent lacks its latest state. */
  *differences(top: string): Generator<string> {
    for (const member of this.#fleet.within(top)) {
      const parent = this.#fleet.parentOf(member);
      if (parent === undefined || member.plan.path === top) continue;
      const known = parent.node.child(lastToken(member.plan.path))?.reported;
      const state = this.#states.get(member);
      if (known !== state) yield `${parent.name} has "${String(known)}" instead of "${state}"`;
    }
  }

  /** Without faults, sets two states at once, repeats the second, and sends a plain report. */
  async probe(member: Member): Promise<void> {
    const { clock, history } = this.#fleet;
    const parent = this.#fleet.parentOf(member);
    if (parent === undefined) return;
    const arrived: unknown[] = [];
    const stopListening = parent.node.on("child.reported", ({ id, data }) => {
      if (id === lastToken(member.plan.path)) arrived.push(data);
    });
    this.change(member);
    this.change(member);
    const state = this.#states.get(member);
    await clock.advance(ARRIVAL_MS);
    if (arrived.at(-1) !== state) history.breaks("reported-state", `"${state}" is late`);
    arrived.length = 0;
    member.node.setReported(state);
    member.node.report(PLAIN_REPORT);
    await clock.advance(ARRIVAL_MS);
    stopListening();
    if (arrived.join() !== PLAIN_REPORT) history.breaks("reported-state", `"${arrived.join()}" followed "${state}"`);
    for (const difference of this.differences(parent.plan.path)) history.breaks("reported-state", difference);
  }

  #watch(member: Member): void {
    const latest = new Map<string, number>();
    member.node.on("child.reported", ({ data }) => {
      if (data === PLAIN_REPORT) return;
      const [sender = "", number] = String(data).split(" ");
      if (Number(number) < (latest.get(sender) ?? 0))
        this.#fleet.history.breaks("reported-state", `${member.name} got "${String(data)}" after a newer state`);
      latest.set(sender, Number(number));
    });
    this.change(member);
  }
}
