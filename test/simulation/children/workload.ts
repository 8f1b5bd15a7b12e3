/** What users and faults do to a parent and its children. */
import { machineAt } from "../../../src/index.js";
import type { NetworkFaults } from "../../../src/testing/world/simulated-network.js";
import { type Family, INDEPENDENT, PARENT, type Parent } from "./family.js";
import type { ChildStimulus, Order } from "./machines.js";
import { isRunning, type Run } from "./runs.js";

const LISTED = ["a", "b", "c"];
const COMPUTERS = [PARENT, "forks", ...INDEPENDENT];

const BAD_NETWORKS: readonly NetworkFaults[] = [
  { maxDelayMs: 80 },
  { maxDelayMs: 200, reorder: true, duplicate: 0.05 },
  { maxDelayMs: 50, reorder: true, duplicate: 0.05, drop: 0.15 },
];

export class Workload {
  readonly #family: Family;
  #versions = 0;
  #orders = 0;

  constructor(family: Family) {
    this.#family = family;
    family.onFinishHeard = ({ id }) => {
      if (family.dice.chance(0.5)) this.#withParent((parent) => this.#refill(parent, id));
    };
  }

  /** Lets one thing happen that leaves the network alone. */
  step(): void {
    const { dice, runs } = this.#family;
    const [run] = dice.shuffled(runs.running);
    if (run === undefined || dice.chance(0.4)) this.#withParent((parent) => this.#changeList(parent));
    else this.#disturb(run);
  }

  beginOutages(): void {
    const { dice, history, network, runs } = this.#family;
    const faults = dice.pick(BAD_NETWORKS);
    history.note(`the network has ${JSON.stringify(faults)}`);
    network.setFaults(faults);
    this.#family.isOutage = true;
    for (const run of runs.running) run.hasMetOutage = true;
  }

  /** Call it only between `beginOutages` and `endOutages`. */
  injectOutage(): void {
    const { dice, history, network, runs, parent } = this.#family;
    const fault = dice.pick(["cut", "cut", "deaf", "mute", "heal", "heal", "pause", "crashParent", "killParent"]);
    const computer = dice.pick(COMPUTERS);
    const others = COMPUTERS.filter((name) => name !== computer);
    history.note(`FAULT ${fault} at ${computer}`);
    switch (fault) {
      case "cut":
        return network.partition([computer], others);
      case "deaf":
        return network.cut(others, [computer]);
      case "mute":
        return network.cut([computer], others);
      case "heal":
        return network.heal();
      case "pause":
        return runs.running.find(({ host }) => host.name === computer)?.host.pause(dice.durationMs(15_000));
      case "crashParent":
        return this.#withParent(({ send }) => send({ type: "crash" }));
      case "killParent":
        return parent?.host.kill();
    }
  }

  endOutages(): void {
    const { history, network } = this.#family;
    history.note("the outages end");
    network.setFaults({});
    network.heal();
  }

  /** Acts in the parent's process, so a paused parent acts when it continues. */
  #withParent(act: (parent: Parent) => void): void {
    const { parent } = this.#family;
    parent?.host.clock.defer(() => {
      if (this.#family.parent === parent) act(parent);
    });
  }

  /** Makes a few changes within one iteration. */
  #changeList(parent: Parent): void {
    const { dice } = this.#family;
    const id = dice.pick(LISTED);
    for (let left = dice.pick([1, 2, 4]); left > 0; left--) {
      const isListed = parent.list.entries.some((entry) => entry.id === id);
      const change = isListed ? dice.pick(["order", "order", "order", "refill", "list", "unlist"]) : "list";
      if (change === "order") this.#order(parent, id);
      else if (change === "refill") this.#refill(parent, id);
      else this.#setEntry(parent, id, change === "list" ? ++this.#versions : null);
    }
  }

  #setEntry({ list, send }: Parent, id: string, version: number | null): void {
    this.#family.history.note(version === null ? `LIST drops ${id}` : `LIST has ${id}@${version}`);
    if (version === null) list.unlist(id);
    else list.list({ id, args: { version } });
    send({ type: "list", entries: list.entries });
  }

  /** Empties the list or removes one entry, and restores the list in the same iteration. Orders may come before and after. */
  #refill(parent: Parent, id: string): void {
    const { dice, history } = this.#family;
    const { entries } = parent.list;
    if (!entries.some((entry) => entry.id === id)) return;
    const removed = dice.chance(0.3) ? entries : entries.filter((entry) => entry.id === id);
    if (dice.chance(0.5)) this.#order(parent, id);
    history.note(`LIST drops and restores ${removed.map((entry) => entry.id).join()}`);
    parent.send({ type: "list", entries: entries.filter((entry) => !removed.includes(entry)) });
    parent.send({ type: "list", entries });
    for (const entry of removed) parent.list.relisted(entry.id);
    if (dice.chance(0.5)) this.#order(parent, id);
  }

  #order({ list, node, send }: Parent, id: string): void {
    const { dice, history } = this.#family;
    const order: Order = { type: "order", orderId: ++this.#orders };
    const isEvent = dice.chance(0.7);
    history.note(`ORDER ${order.orderId} goes to ${id} as ${isEvent ? "an event" : "a call"}`);
    list.sent(id, order, { isEvent });
    if (isEvent) return send({ type: "send", id, order });
    machineAt(node, `${PARENT}.${id}`)
      .send(order)
      .catch(() => {});
  }

  /** The run sends a few notes, and may end while they travel. */
  #disturb(run: Run): void {
    const { dice, clock } = this.#family;
    for (let left = dice.pick([1, 2, 4]); left > 0; left--)
      clock.setTimeout(() => this.#tell(run, dice.pick(["say", "say", "count"])), dice.durationMs(20));
    if (dice.chance(0.6)) clock.setTimeout(() => this.#end(run), dice.durationMs(30));
  }

  #end(run: Run): void {
    const { dice, history } = this.#family;
    if (!isRunning(run)) return;
    const ofOwnProcess = run.host.name === PARENT ? [] : (["kill"] as const);
    const ofIndependent = INDEPENDENT.includes(run.id) ? (["stop", "takeover", "takeover"] as const) : [];
    const how = dice.pick(["crash", "crash", "finish", "finish", ...ofOwnProcess, ...ofIndependent]);
    history.note(`${run.name} meets a ${how}`);
    if (how === "kill") run.host.kill();
    else if (how === "stop") run.host.clock.defer(() => void run.node.stop());
    else if (how === "takeover") this.#family.boot(run.id);
    else this.#tell(run, how);
  }

  #tell(run: Run, type: ChildStimulus["type"]): void {
    run.host.clock.defer(() => {
      if (isRunning(run)) run.send({ type });
    });
  }
}
