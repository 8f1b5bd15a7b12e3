/** Reads the machines of the inspected nodes, each from where the last round ended. */
import type { StepCursor, StepRecord } from "../../../tree/node/machine/operations.js";
import { readMachine } from "../../observe/machines.js";
import { disclose, payload, type PayloadPolicy } from "../../observe/payloads.js";
import type { Source } from "../../observe/source.js";
import type { UserMachineNews, UserSnapshot } from "./user-machines.js";

export function machineIdOf(path: string): string {
  return `${path}/machine`;
}

/** A user's value as the policy allows it; undefined if it is withheld or too long. */
export function allowedValue(value: unknown, policy: PayloadPolicy): unknown {
  const allowed = disclose(payload(value), policy);
  return allowed?.kind === "shown" ? allowed.value : undefined;
}

export class NodeMachines {
  readonly #source: Pick<Source, "endpoint" | "within">;
  readonly #policy: PayloadPolicy;
  #cursors = new Map<string, StepCursor>();

  constructor(source: Pick<Source, "endpoint" | "within">, policy: PayloadPolicy) {
    this.#source = source;
    this.#policy = policy;
  }

  /** Leaves out the machines that have not started or do not answer. Their nodes report why. */
  async read(paths: readonly string[]): Promise<UserMachineNews[]> {
    this.#cursors = new Map([...this.#cursors].filter(([path]) => paths.includes(path)));
    const news = await Promise.all(paths.map((path) => this.#read(path).catch(() => null)));
    return news.filter((each) => each !== null);
  }

  async #read(path: string): Promise<UserMachineNews | null> {
    const cursor = this.#cursors.get(path) ?? { boot: "", after: 0 };
    const { boot, chart, current, steps } = await readMachine(this.#source, path, cursor);
    if (current === null) return null;
    this.#cursors.set(path, { boot, after: current.number });
    const told = steps.map((step) => ({
      atMs: step.atMs,
      event: { ...(allowedValue(step.data, this.#policy) as object | undefined), type: step.type },
      snapshot: this.#snapshot(step),
    }));
    const news = { id: machineIdOf(path), parent: path, chart, snapshot: this.#snapshot(current), steps: told };
    return disclose(news, this.#policy);
  }

  #snapshot({ status, value, context, error }: StepRecord): UserSnapshot {
    return { status, value, context: allowedValue(context, this.#policy) ?? {}, ...(error && { error }) };
  }
}
