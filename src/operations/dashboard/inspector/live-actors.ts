/** Reads a sample of live actors for the inspector. An actor stays in the sample until it ends. */
import { type Address, keyOf } from "../../../actors/live/messages.js";
import { countLive, describeLive, listLive } from "../../../actors/live/queries.js";
import { textOf } from "../../../base/mishaps.js";
import { FIND_LIVE } from "../../../actors/directory/live-protocol.js";
import type { StepCursor } from "../../../tree/node/machine/operations.js";
import { pathBelow } from "../../../tree/protocol/path.js";
import { disclose } from "../../observe/payloads.js";
import type { Source } from "../../observe/source.js";
import { type DurablePlan, SAMPLE, type Selection, selectionOf } from "./durable-actors.js";
import { newsOf } from "./node-machines.js";
import type { UserMachineNews } from "./user-machines.js";

export interface LivePlan extends Omit<DurablePlan, "durableActors"> {
  /** Kinds and `kind/id`s; absent for all kinds. */
  readonly liveActors?: readonly string[];
}

const SAMPLE_EVERY_MS = 2_000;
/** How many of a kind's first actors are searched for those in the subtree. */
const SEARCHED_MAX = 200;

/** Whether a recorded call asks the root where live actors are, as the inspector does in each round. */
export function isLiveLookup(name = ""): boolean {
  return name === FIND_LIVE;
}

export class LiveActorSample {
  readonly #source: Pick<Source, "endpoint" | "within">;
  readonly #plan: LivePlan;
  /** Both by the actors' ids in the inspector. Only those with a cursor are shown. */
  readonly #chosen = new Map<string, Address>();
  readonly #cursors = new Map<string, StepCursor>();
  #sampleAtMs = -Infinity;
  #problem = "";

  constructor(source: Pick<Source, "endpoint" | "within">, plan: LivePlan) {
    this.#source = source;
    this.#plan = plan;
  }

  /** As the news has them: without credentials. */
  get ids(): readonly string[] {
    return disclose([...this.#cursors.keys()], false);
  }

  /** For the inspector's status line. */
  get notes(): readonly string[] {
    const shown = this.#cursors.size;
    const isWorthNoting = shown > 0 || (this.#plan.liveActors ?? []).length > 0;
    return isWorthNoting ? [`Live actors shown: ${shown}`, this.#problem].filter((note) => note !== "") : [];
  }

  /** Never rejects. An actor that cannot be read stays as it was. */
  async read(): Promise<UserMachineNews[]> {
    // A root that is rebuilding its list of live actors must not hold up the rest of the round.
    if (this.#source.endpoint.clock.now() >= this.#sampleAtMs) void this.#refill();
    const news = await Promise.all(Array.from(this.#chosen, ([name, address]) => this.#follow(name, address)));
    return news.filter((each) => each !== null);
  }

  async #refill(): Promise<void> {
    this.#sampleAtMs = Infinity;
    try {
      const selections = this.#plan.liveActors?.map(selectionOf) ?? (await this.#kinds());
      const found = await Promise.all(selections.map((each) => this.#find(each)));
      for (const address of found.flat()) {
        if (this.#chosen.size < this.#plan.actorsMax) this.#chosen.set(`live:${keyOf(address)}`, address);
      }
      this.#problem = "";
    } catch (error) {
      this.#failed(error);
    }
    this.#sampleAtMs = this.#source.endpoint.clock.now() + SAMPLE_EVERY_MS;
  }

  async #kinds(): Promise<Selection[]> {
    const kinds = await countLive(this.#source.endpoint, {}, this.#source.within);
    const inSubtree = kinds.filter(({ byReplica }) => Object.keys(byReplica).some((path) => this.#isInSubtree(path)));
    return inSubtree.map(({ kind }) => [kind]);
  }

  /** Returns the actors that the sample lacks. */
  async #find([kind, id]: Selection): Promise<Address[]> {
    if (id !== undefined) return [{ kind, id }];
    const chosen = new Set([...this.#chosen.values()].filter((each) => each.kind === kind).map((each) => each.id));
    if (chosen.size >= SAMPLE) return [];
    const rows = await listLive(this.#source.endpoint, { kind, limit: SEARCHED_MAX }, this.#source.within);
    const others = rows.filter((row) => this.#isInSubtree(row.replica) && !chosen.has(row.id));
    return others.slice(0, SAMPLE - chosen.size).map((row) => ({ kind, id: row.id }));
  }

  async #follow(name: string, address: Address): Promise<UserMachineNews | null> {
    const { endpoint, within } = this.#source;
    try {
      const detail = await describeLive(endpoint, { ...address, ...this.#cursors.get(name) }, within);
      if (detail === null) {
        this.#chosen.delete(name);
        this.#cursors.delete(name);
      }
      if (!detail?.current) return null;
      this.#cursors.set(name, { boot: detail.boot, after: detail.current.number });
      return newsOf({ id: name, parent: this.#plan.path }, { ...detail, current: detail.current }, this.#plan.payloads);
    } catch (error) {
      this.#failed(error);
      return null;
    }
  }

  #isInSubtree(path: string): boolean {
    return pathBelow(this.#plan.path, path) !== null;
  }

  #failed(error: unknown): void {
    this.#problem = `live actors cannot be read: ${disclose(textOf(error), false)}`;
  }
}
