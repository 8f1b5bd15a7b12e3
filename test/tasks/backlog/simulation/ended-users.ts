/**
 * Reads, repeats, redrives and deletes tasks that have ended, most of which have left the root's memory. The model changes
 * in the order of the log, so each answer must agree with it.
 */
import { NO_CREATOR, NOT_CREATED } from "../../../../machines/tasks/backlog/contract.js";
import type { TaskRequest } from "../../../../machines/tasks/requests.js";
import type { Outcome } from "../../../../src/coordination/host/host-contract.js";
import type { Random } from "../../../../src/index.js";
import { pick } from "../../../coordination/simulation/stage.js";
import { bulkById } from "./bulk-calls.js";
import { type Accepted, answerIn } from "./model.js";
import type { Roots } from "./roots.js";
import type { SimulatedTable } from "./simulated-table.js";

export interface EndedUsersPort {
  readonly random: Random;
  readonly roots: Roots;
  readonly table: SimulatedTable;
  readonly accepted: ReadonlyMap<string, Accepted>;
  note(what: string): void;
  breaks(what: string): void;
  /** The task is to start again. */
  revive(task: Accepted): void;
}

/** The type whose every end the model knows at once. */
const TYPE = "mail";

export class EndedUsers {
  readonly #port: EndedUsersPort;
  /** A transaction repeats these ids at an unknown time, so they are not deleted. */
  readonly #repeated = new Set<string>();
  readonly #toDelete = new Set<string>();

  constructor(port: EndedUsersPort) {
    this.#port = port;
  }

  async operate(): Promise<void> {
    const { random, accepted } = this.#port;
    const chance = random();
    if (chance < 0.15) return await this.#count();
    if (chance < 0.25) return await this.#list();
    const ended = [...accepted].filter(([, { type, end }]) => type === TYPE && end !== null);
    const [id, task] = ended[Math.floor(random() ** 2 * ended.length)] ?? [];
    if (id === undefined || task === undefined) return;
    await pick(random, this.#describe, this.#repeat, this.#repeatInTransaction, this.#redrive, this.#delete)(id, task);
  }

  /** Call it while no task can die, and no other operation runs. */
  async redriveDead(): Promise<void> {
    const { roots, accepted, random } = this.#port;
    const dead = [...accepted.values()].filter(({ end }) => end === "dead");
    for (const task of dead) this.#port.revive(task);
    const request = { action: "redrive", filter: { state: "dead" }, reason: "", limit: 1 } as const;
    const count = await bulkById(roots, request, () => {
      if (random() < 0.2) roots.elect();
    });
    if (count !== dead.length) this.#port.breaks("a bulk redrive misses dead tasks");
  }

  /** Whether the table has each task of the model in its state, and no deleted one. Call it when all have ended. */
  isRecorded(): boolean {
    const { table, accepted } = this.#port;
    return [...accepted].every(([id, { end, fate }]) => {
      const state = table.records.get(id)?.record.state;
      if (end === null) return fate !== "runs" && state === "cancelled";
      return end === "deleted" ? state === undefined : state === end;
    });
  }

  readonly #describe = (id: string, task: Accepted): Promise<void> =>
    this.#send({ type: "task.describe", id }, (outcome) => {
      const state = answerIn<"task.described">(outcome)?.task.state ?? "deleted";
      const isRight = task.end === null ? state !== "deleted" : state === task.end;
      if (!isRight) this.#port.breaks(`${id} is described in a wrong state`);
    });

  readonly #repeat = (id: string, task: Accepted): Promise<void> => {
    if (task.creation.wish.limit !== undefined && this.#toDelete.has(id)) return Promise.resolve();
    if (task.creation.wish.limit !== undefined) this.#repeated.add(id);
    return this.#send({ type: "task.create", task: { id, type: TYPE } }, (outcome) => {
      const isNew = answerIn(outcome)?.type === "task.created";
      if (isNew !== (task.end === "deleted")) this.#port.breaks(`${id} is ${isNew ? "created twice" : "not deleted"}`);
      if (isNew) this.#port.revive(task);
    });
  };

  readonly #repeatInTransaction = (id: string): Promise<void> => {
    if (this.#toDelete.has(id)) return Promise.resolve();
    this.#repeated.add(id);
    this.#port.note(`${id} is repeated in a transaction`);
    this.#port.table.insert({ id, task: [TYPE, null, null, NO_CREATOR, NOT_CREATED, null] })();
    return Promise.resolve();
  };

  /** A redriven task has no place in the order of its limit that the model could check. */
  readonly #redrive = (id: string, task: Accepted): Promise<void> => {
    if (task.creation.wish.limit !== undefined) return Promise.resolve();
    return this.#send({ type: "task.redrive", id }, (outcome) => {
      const isRedriven = outcome.status === "answered";
      if (isRedriven !== (task.end === "dead" || task.end === "cancelled"))
        this.#port.breaks(`${id} is ${isRedriven ? "redriven in a wrong state" : "not redriven"}`);
      if (isRedriven) this.#port.revive(task);
    });
  };

  readonly #delete = (id: string, task: Accepted): Promise<void> => {
    if (this.#repeated.has(id)) return Promise.resolve();
    this.#toDelete.add(id);
    return this.#send({ type: "task.delete", task: id, reason: "" }, (outcome) => {
      const existed = answerIn<"task.deleted">(outcome)?.existed === true;
      if (existed !== (task.end !== null && task.end !== "deleted"))
        this.#port.breaks(`${id} is ${existed ? "deleted in a wrong state" : "not found for its deletion"}`);
      if (existed) task.end = "deleted";
    });
  };

  #count(): Promise<void> {
    return this.#send({ type: "task.stats", taskType: TYPE }, (outcome) => {
      const counts = answerIn<"task.counted">(outcome)?.stats.tasks;
      const tasks = [...this.#port.accepted.values()].filter(({ type }) => type === TYPE);
      for (const state of ["completed", "dead", "cancelled"] as const)
        if (counts?.[state] !== tasks.filter(({ end }) => end === state).length)
          this.#port.breaks(`the root miscounts the ${state} tasks`);
    });
  }

  #list(): Promise<void> {
    const before = [...this.#port.accepted].filter(([, { end }]) => end !== "deleted").map(([id]) => id);
    return this.#send({ type: "task.list", state: null, offset: 0, limit: 200 }, (outcome) => {
      const ids = answerIn<"task.listed">(outcome)?.items.map(({ id }) => id) ?? [];
      if (new Set(ids).size < ids.length) this.#port.breaks("a list has a task twice");
      const missing = before.find((id) => !ids.includes(id) && !this.#toDelete.has(id));
      if (missing !== undefined) this.#port.breaks(`${missing} is not listed`);
    });
  }

  async #send(request: TaskRequest, counted: (outcome: Outcome) => void): Promise<void> {
    await this.#port.roots.send(request, (outcome) => {
      this.#port.note(`${JSON.stringify(request)} has the outcome ${JSON.stringify(outcome).slice(0, 300)}`);
      counted(outcome);
    });
  }
}
