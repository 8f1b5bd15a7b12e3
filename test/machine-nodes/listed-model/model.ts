/**
 * The nine rules of listed children (`docs/reference/nodes.md`), written from their text and apart from the code. The model
 * follows a trace, and decides which child each entry, event and call stands for. It throws if a child starts that must
 * not, or fails to start. `outcomes.ts` then says how each event and call must have ended.
 *
 * The rules leave two things about starts open, so the model takes them from the trace:
 *
 * OPEN1. Whether the starts of an iteration come before or after its list counts.
 * OPEN2. In which iteration a successor starts, because that depends on how long its predecessor takes to end.
 */
import type { Call, ChildEnd, Entry, Happening, IterationEnd, Setup, Start, Step } from "./history.js";
import { START_MS } from "./history.js";

export const LAST_EVENTS_MS = 1_000;
const STARTS_MAX = 50;
/** A restart, or the end of a child that is ready, takes less than this. */
const PROMPT_MS = 100;

/** One entry's child, through all its restarts. */
export interface Child extends Entry {
  copy: number;
  state: "waiting" | "started" | "restarting" | "ended";
  readonly incarnations: { readonly name: string; readonly readyMs: number }[];
  readonly messages: Message[];
  /** It may have to wait for a predecessor (OPEN2). */
  isSuccessor: boolean;
  /** A message is for it, or may reach it (OPEN3), so it may start out of turn. */
  isAwaited: boolean;
  leftMs: number;
  endedMs: number;
}

/** An event or a call. */
export interface Message {
  readonly id: string;
  readonly call: Call | null;
  readonly iteration: number;
  readonly sentMs: number;
  /** Null if no child is listed for it, or if that child has ended. */
  child: Child | null;
  /** The index of the child's incarnation that it is for. */
  incarnation: number;
  /** Its id was not listed, or its entry never counted because an unknown list followed. */
  isStray: boolean;
  /** For such a message: the children that had its id, or got it from the next list that counted. */
  readonly bystanders: Child[];
  /** The later children with its id, and whether that id was ever without a child that could answer. */
  readonly successors: Child[];
  wasVacant: boolean;
  /** It has waited for the list. */
  wasEarly: boolean;
  /** Its child had yet to start when a step sent something to another entry with that id. */
  hadRival: boolean;
}

export class BrokenRule extends Error {
  constructor(rule: string, what: string) {
    super(`rule ${rule}: ${what}`);
  }
}

const newIteration = (number: number) => ({
  number,
  /** The children of entries that single steps have listed. */
  drafts: [] as Child[],
  starts: 0,
  unawaitedStarts: 0,
  listRunsMax: 1,
});

export class Model {
  readonly messages: Message[] = [];
  readonly parent = { finishedMs: Infinity, stoppedMs: Infinity };
  readonly #setup: Setup;
  #nowMs = 0;
  /** The list after the latest step, and the number of its functions. */
  #list: readonly Entry[] | null = [];
  #copy = 0;
  #hasCounted = true;
  /** The children of the list that counts, in its order. */
  #children = new Map<string, Child>();
  /** By id: the last started child that has left, and the number of starts. */
  readonly #predecessors = new Map<string, Child>();
  readonly #startCounts = new Map<string, number>();
  readonly #vacatedMs = new Map<string, number>();
  readonly #waitingForList: Message[] = [];
  /** The stray messages since the last known list counted. */
  #strays: Message[] = [];
  /** The children that were free to start when the iteration began. */
  #due: readonly Child[] = [];
  #iteration = newIteration(0);

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  follow(happening: Happening): void {
    this.#nowMs = happening.atMs;
    switch (happening.type) {
      case "step":
        return this.#step(happening);
      case "call":
        this.#iteration.listRunsMax++;
        return this.#send(happening.id, happening);
      case "crash":
      case "finish":
      case "terminate":
        return this.#endChild(happening);
      case "finishParent":
        this.parent.finishedMs = happening.atMs;
        this.#iteration.listRunsMax++; // Rule 9
        return;
      case "stopParent":
        this.parent.stoppedMs = happening.atMs;
        return;
      case "start":
        return this.#start(happening);
      case "iterationEnd":
        return this.#endIteration(happening);
      case "pauseEnd":
        return this.#checkAllStarted();
    }
  }

  #step({ list, copiesFunctions, before, after }: Step): void {
    const { isInline } = this.#setup;
    const ended = [...this.#children.values()].filter(({ state }) => state === "ended");
    const targets = [...before, ...after];
    if (targets.length > 0 || ended.length > 0) this.#iteration.listRunsMax++; // Rule 9
    if (isInline || (list !== "same" && copiesFunctions)) this.#copy++;
    if (list !== "same") this.#list = list;
    this.#hasCounted = false;
    for (const child of ended) if (this.#list !== null && !this.#isListed(child)) this.#leave(child); // Rule 8
    for (const id of targets) this.#send(id, null); // Rule 5
    for (const message of this.messages) message.wasVacant ||= message.call !== null && this.#lacks(message.id);
  }

  #lacks(id: string): boolean {
    return this.#list !== null && !this.#list.some((entry) => entry.id === id);
  }

  #isListed(child: Child): boolean {
    return this.#list?.some((entry) => this.#isFor(child, entry)) === true;
  }

  /** Rule 3, and the last sentence of rule 5. */
  #isFor(child: Child, { id, version }: Entry): boolean {
    if (child.id !== id || child.version !== version) return false;
    return !this.#setup.shape.startsWith("callback") || child.copy === this.#copy || child.state === "waiting";
  }

  #childOf(entry: Entry): Child {
    const { drafts } = this.#iteration;
    const current = this.#children.get(entry.id);
    if (current !== undefined && this.#isFor(current, entry)) return current;
    const draft = drafts.find((each) => this.#isFor(each, entry));
    if (draft !== undefined) return draft;
    const life = { incarnations: [], messages: [], isSuccessor: false, leftMs: Infinity, endedMs: Infinity };
    const child: Child = { ...entry, ...life, copy: this.#copy, isAwaited: false, state: "waiting" };
    drafts.push(child);
    return child;
  }

  #send(id: string, call: Call | null): void {
    const sent = { id, call, iteration: this.#iteration.number, sentMs: this.#nowMs };
    const facts = {
      bystanders: [],
      successors: [],
      wasVacant: false,
      wasEarly: false,
      isStray: false,
      hadRival: false,
    };
    const message: Message = { ...sent, ...facts, child: null, incarnation: 0 };
    this.messages.push(message);
    this.#address(message);
  }

  /** Rules 2 and 5 */
  #address(message: Message): void {
    const { id, call } = message;
    const entry = this.#list?.find((each) => each.id === id);
    const kept = this.#list === null ? this.#children.get(id) : undefined;
    const child = entry === undefined ? kept : this.#childOf(entry);
    if (child !== undefined) return this.#assign(message, child);
    if (this.#list === null && (call?.isIdempotent ?? true)) {
      message.wasEarly = true;
      this.#waitingForList.push(message);
      return;
    }
    message.wasVacant = true;
    message.bystanders.push(...this.#withId(id));
    for (const bystander of message.bystanders) bystander.isAwaited = true;
    this.#stray(message);
  }

  #withId(id: string): Child[] {
    const all = [this.#predecessors.get(id), this.#children.get(id), ...this.#iteration.drafts];
    return all.filter((child): child is Child => child?.id === id);
  }

  #assign(message: Message, child: Child): void {
    for (const rival of this.#withId(child.id)) {
      if (rival !== child && rival.state === "waiting") for (const each of rival.messages) each.hadRival = true;
    }
    message.wasVacant = child.state === "ended";
    if (child.state === "ended") return;
    message.child = child;
    message.incarnation = Math.max(0, child.incarnations.length - 1);
    child.messages.push(message);
    child.isAwaited = true;
  }

  /** Rules 1 and 2 */
  #countList(): void {
    if (this.#hasCounted) return;
    this.#hasCounted = true;
    const listed = this.#list?.map((entry) => this.#childOf(entry)) ?? [...this.#children.values()];
    const children = new Map(listed.map((child) => [child.id, child]));
    for (const child of this.#children.values()) if (children.get(child.id) !== child) this.#leave(child);
    for (const draft of this.#iteration.drafts.splice(0)) {
      if (children.get(draft.id) === draft) this.#join(draft);
      else this.#discard(draft, children.get(draft.id));
    }
    this.#children = children;
    if (this.#list === null) return;
    for (const child of listed) if (child.state === "waiting") child.copy = this.#copy;
    for (const message of this.#waitingForList.splice(0)) this.#address(message);
    this.#strays = [];
  }

  #join(child: Child): void {
    child.isSuccessor = this.#freeAtMs(child.id) >= this.#nowMs;
    for (const { id, child: draft, bystanders } of this.#strays) {
      if (id !== child.id || (draft !== null && draft.version !== child.version)) continue;
      bystanders.push(child);
      child.isAwaited = true;
    }
    for (const message of this.messages) {
      if (message.id === child.id && message.child !== child) message.successors.push(child);
    }
  }

  #discard(draft: Child, listed: Child | undefined): void {
    draft.leftMs = this.#nowMs;
    for (const message of draft.messages) {
      if (listed !== undefined) message.successors.push(listed);
      message.wasVacant ||= listed?.state === "ended";
      if (this.#list === null) this.#stray(message);
    }
  }

  #stray(message: Message): void {
    message.isStray = true;
    this.#strays.push(message);
  }

  #leave(child: Child): void {
    child.leftMs = this.#nowMs;
    this.#children.delete(child.id);
    this.#vacatedMs.set(child.id, this.#nowMs);
    if (child.incarnations.length > 0) this.#predecessors.set(child.id, child);
  }

  /** When the id's former children have ended at the latest. Only one that is still starting needs its second (rule 7). */
  #freeAtMs(id: string): number {
    const vacatedMs = this.#vacatedMs.get(id) ?? -Infinity;
    const { leftMs = -Infinity, incarnations = [] } = this.#predecessors.get(id) ?? {};
    const readyMs = incarnations.at(-1)?.readyMs ?? -Infinity;
    return Math.max(vacatedMs, Math.min(readyMs, leftMs + LAST_EVENTS_MS)) + PROMPT_MS;
  }

  /** Rule 8 */
  #endChild({ type, id }: ChildEnd): void {
    const child = this.#children.get(id);
    if (child === undefined) return;
    if (type === "crash" || (type === "finish" && this.#setup.isPermanent)) {
      child.state = "restarting";
      return;
    }
    child.state = "ended";
    child.endedMs = Math.min(child.endedMs, this.#nowMs);
    for (const message of this.messages) message.wasVacant ||= message.id === id;
  }

  #start(start: Start): void {
    const { id, version, copy } = start;
    if (this.#objectionTo(start) !== null) this.#countList(); // OPEN1
    const objection = this.#objectionTo(start);
    if (objection !== null) throw objection;
    const child = this.#children.get(id) as Child;
    const isFirst = child.state === "waiting";
    const count = (this.#startCounts.get(id) ?? 0) + 1;
    this.#startCounts.set(id, count);
    child.state = "started";
    child.incarnations.push({
      name: `${id}#${count}`,
      readyMs: this.#nowMs + (isFirst ? (START_MS[version] ?? 0) : 0),
    });
    if (!isFirst) return;
    if (copy === this.#copy) child.copy = copy; // OPEN1
    this.#iteration.starts++;
    if (!child.isAwaited) this.#iteration.unawaitedStarts++;
  }

  #objectionTo({ id, version }: Start): BrokenRule | null {
    const child = this.#children.get(id);
    if (child?.version !== version) return new BrokenRule("1 or 7", `${id} starts with unlisted version ${version}`);
    if (child.state === "ended") return new BrokenRule("8", `${id} starts although it has ended`);
    if (child.state === "started") return new BrokenRule("1, 2 or 3", `${id} starts again although its entry stays`);
    if (child.state === "restarting" || child.isSuccessor || child.isAwaited) return null;
    const [first] = this.#freeToStart();
    return first === child ? null : new BrokenRule("4", `${id} starts before ${first?.id}, and nothing waits for it`);
  }

  #freeToStart(): Child[] {
    return [...this.#children.values()].filter(({ state, isSuccessor }) => state === "waiting" && !isSuccessor);
  }

  get #isActive(): boolean {
    return this.parent.finishedMs === Infinity && this.parent.stoppedMs === Infinity;
  }

  #endIteration(end: IterationEnd): void {
    this.#countList();
    this.#checkPace();
    if (this.#isActive) this.#checkDeclared(end);
    this.#checkReads(end);
    this.#due = this.#freeToStart();
    this.#iteration = newIteration(this.#iteration.number + 1);
  }

  /** Rule 1 */
  #checkDeclared({ childIds }: IterationEnd): void {
    if (childIds === null) return;
    const ids = new Set(childIds);
    for (const { id, state, isSuccessor } of this.#children.values()) {
      if (state !== "ended" && !isSuccessor && !ids.has(id)) throw new BrokenRule("1", `children() lacks ${id}`);
    }
  }

  /** Rule 4. An event takes an iteration to leave its machine, so a message counts as waiting after that. */
  #checkPace(): void {
    const { number, starts, unawaitedStarts } = this.#iteration;
    if (unawaitedStarts > STARTS_MAX || starts > 2 * STARTS_MAX) {
      throw new BrokenRule("4", `${starts} children start in one iteration, ${unawaitedStarts} of them unawaited`);
    }
    if (this.parent.stoppedMs !== Infinity) return;
    for (const { id, state, leftMs, messages } of this.#due) {
      if (state !== "waiting" || leftMs !== Infinity) continue;
      const hasWaited = messages.some(({ call, iteration }) => iteration < number - 1 && (this.#isActive || !call));
      const startsMin = (this.#isActive ? STARTS_MAX : 0) + (hasWaited ? STARTS_MAX : 0);
      if (starts < startsMin) throw new BrokenRule("4", `${id} still waits after an iteration of ${starts} starts`);
    }
  }

  /** Rules 3 and 9 */
  #checkReads({ listRuns, listReads, getterReads }: IterationEnd): void {
    const { listRunsMax } = this.#iteration;
    if (getterReads > 0) throw new BrokenRule("3", "a getter in args is read");
    if (listRuns > listRunsMax) throw new BrokenRule("9", `children runs ${listRuns} times, not ${listRunsMax}`);
    if (listReads > 0 && listRuns === 0) throw new BrokenRule("9", "the array is read without a run of children");
  }

  /** A finished machine's node stops once its events have arrived, so only their children must still start (rule 4). */
  #checkAllStarted(): void {
    if (this.parent.stoppedMs !== Infinity) return;
    for (const { id, state, messages } of this.#children.values()) {
      const isNeeded = this.#isActive || messages.some(({ call, hadRival }) => call === null && !hadRival);
      const isDue = state === "restarting" || (state === "waiting" && this.#freeAtMs(id) < this.#nowMs);
      if (isNeeded && isDue) throw new BrokenRule("1, 3, 4 or 8", `${id} does not start`);
    }
  }
}
