/** The inputs that wait for one actor, in order. It bounds what the actor's callbacks and observables may add. */
import { encodePayload } from "../../../tree/protocol/payloads/payload.js";
import type { Input } from "../steps/steps.js";

interface Entry {
  readonly input: Input;
  /** What it counts towards the limit of its invocation. */
  readonly bytes: number;
  next: Entry | undefined;
}

/** What a waiting event takes in memory besides its content, roughly. */
const ENTRY_BYTES = 128;

export class Inbox {
  size = 0;
  /** How many of the inputs are events that the machine has sent itself. */
  ownEvents = 0;
  /** How many inputs have left it. */
  taken = 0;
  readonly #callbackBytesMax: number;
  #first: Entry | undefined;
  #last: Entry | undefined;
  /** By serial, the waiting bytes of each invocation. Infinity from an overrun until its failure is taken. */
  #bytes: Map<number, number> | undefined;

  constructor(callbackBytesMax: number) {
    this.#callbackBytesMax = callbackBytesMax;
  }

  get first(): Input | undefined {
    return this.#first?.input;
  }

  push(input: Input): void {
    if (input.type === "local") this.ownEvents++;
    if (input.type === "report") this.#pushReport(input);
    else this.#append(input, 0);
  }

  shift(): Input | undefined {
    if (this.#first === undefined) return undefined;
    const { input, bytes, next } = this.#first;
    this.#first = next;
    this.size--;
    this.taken++;
    if (input.type === "local") this.ownEvents--;
    if (next === undefined) this.#last = this.#bytes = undefined;
    else if (input.type === "report") {
      const left = input.isOverrun === true ? 0 : (this.#bytes?.get(input.serial) ?? 0) - bytes;
      this.#bytes?.set(input.serial, left);
    }
    return input;
  }

  /** The report that finds the limit exceeded fails its run, so the later reports of that run do not count. */
  #pushReport(input: Extract<Input, { type: "report" }>): void {
    const waiting = (this.#bytes ??= new Map<number, number>()).get(input.serial) ?? 0;
    if (waiting === Infinity) return;
    const { report } = input;
    const isResult = report.type === "snapshot" && report.snapshot.status !== "active";
    if (isResult) return this.#append(input, 0);
    const isOverrun = waiting > this.#callbackBytesMax;
    const bytes = isOverrun ? 0 : ENTRY_BYTES + sizeOf(report.type === "event" ? report.event : report.snapshot);
    this.#bytes.set(input.serial, isOverrun ? Infinity : waiting + bytes);
    this.#append(isOverrun ? { ...input, isOverrun } : input, bytes);
  }

  #append(input: Input, bytes: number): void {
    const entry: Entry = { input, bytes, next: undefined };
    if (this.#last === undefined) this.#first = entry;
    else this.#last.next = entry;
    this.#last = entry;
    this.size++;
  }
}

/** An event need not be storable. Of one that is not, the fields that are count. */
function sizeOf(value: unknown, depth = 2): number {
  try {
    return encodePayload(value, "the event").length;
  } catch {
    if (depth === 0 || typeof value !== "object" || value === null) return ENTRY_BYTES;
    return Object.values(value).reduce((sum: number, field) => sum + sizeOf(field, depth - 1), 0);
  }
}
