/** Imitates the outboxes: each sender has one call at a time to each target, and later events wait behind it (MOB1, MOB9). */
import type { AnyEventObject } from "xstate";
import { asSentReplies } from "../../../actors/statechart/model/sent-replies.js";
import { PARENT_TARGET } from "../../../tree/protocol/machine-events.js";
import { lastToken, parentPath, pathBelow, rootOf } from "../../../tree/protocol/path.js";
import { isReply, replyToOf } from "../../../tree/protocol/reply.js";
import { copyOf } from "../../actors/canonical.js";
import type { MachineTestSettings, SentEvent } from "../options.js";
import { type Call, type Draft, isPlan, isRunning, type Posted } from "./state.js";

export class Calls {
  /** What the tested node's machine has sent in this step. */
  sent: SentEvent[] = [];
  readonly #draft: Draft;
  readonly #root: string;
  readonly #settings: MachineTestSettings;
  /** The calls that this step has opened, which still take events. */
  readonly #open = new Set<Call>();

  constructor(draft: Draft, root: string, settings: MachineTestSettings) {
    this.#draft = draft;
    this.#root = root;
    this.#settings = settings;
  }

  beginStep(): void {
    this.sent = [];
    this.#open.clear();
  }

  /** `target` is as `sendToNode` takes it, or null for the parent. @throws for a parent that does not exist */
  postToNode(from: string, target: string | null, given: AnyEventObject): void {
    const event = copyOf(given);
    const isForParent = target === null || target === PARENT_TARGET;
    if (from === this.#root && !isReply(event)) this.sent.push({ to: isForParent ? "parent" : target, event });
    const to = isForParent ? this.#parentOf(from) : this.#pathOf(from, target);
    if (!this.#isStandIn(to)) this.#post(from, to, { event });
  }

  /** `to` is `kind/id`. */
  postToActor(from: string, to: string, given: AnyEventObject, create: Posted["create"]): void {
    const event = copyOf(given);
    if (from === this.#root && !isReply(event)) this.sent.push({ to, event });
    const isListed = this.#settings.actors.some(({ kind }) => to.startsWith(`${kind.name}/`));
    if (isListed) this.#post(from, to, { event, create });
  }

  /** Call it for each event that an action gives to the runtime. */
  noteIfReply(from: string, event: AnyEventObject): void {
    if (from === this.#root) this.sent.push(...copyOf(asSentReplies(event)));
  }

  /** Removes and returns the calls that match. */
  take(matches: (call: Call) => boolean): readonly Call[] {
    const { state } = this.#draft;
    const taken = state.calls.filter(matches);
    if (taken.length > 0) state.calls = state.calls.filter((call) => !taken.includes(call));
    return taken;
  }

  /** Call it when a call has arrived or is lost. */
  sendBehind({ from, to, behind }: Call): void {
    const { state } = this.#draft;
    if (behind.length === 0 || !isRunning(state, from)) return;
    const apart = behind.findIndex((posted, at) => at > 0 && !travelTogether(to, behind[0] as Posted, posted));
    const events = apart === -1 ? behind : behind.slice(0, apart);
    const call = { from, to, events, behind: behind.slice(events.length), sinceMs: state.nowMs, isLate: false };
    state.calls = [...state.calls, call];
  }

  #post(from: string, to: string, posted: Posted): void {
    const { state } = this.#draft;
    const old = state.calls.find((each) => each.from === from && each.to === to);
    if (old === undefined) {
      const call = { from, to, events: [posted], behind: [], sinceMs: state.nowMs, isLate: false };
      this.#open.add(call);
      state.calls = [...state.calls, call];
      return;
    }
    const isOpen = this.#open.has(old) && travelTogether(to, old.events[0] as Posted, posted);
    const call = isOpen ? { ...old, events: [...old.events, posted] } : { ...old, behind: [...old.behind, posted] };
    if (isOpen) this.#open.add(call);
    state.calls = state.calls.map((each) => (each === old ? call : each));
  }

  #parentOf(from: string): string {
    const parent = this.#draft.at(from).plan.actor === undefined ? parentPath(from) : null;
    if (parent === null) throw new Error(`${from} has no parent`);
    return parent;
  }

  /** An actor sends through the tested node. */
  #pathOf(from: string, target: string): string {
    const base = this.#draft.at(from).plan.actor === undefined ? from : this.#root;
    return rootOf(target) === rootOf(base) ? target : `${base}.${target}`;
  }

  /** As `RunMachines.isStandIn`. */
  #isStandIn(path: string): boolean {
    const { members } = this.#draft.state;
    if (path in members) return false;
    const above = parentPath(path);
    if (above === null || pathBelow(this.#root, path) === null) return true;
    const declared = members[above]?.plan.children?.find(({ id }) => id === lastToken(path));
    return declared === undefined ? this.#isStandIn(above) : !isPlan(declared);
  }
}

/** A post for a node has one question, or only replies, or only other events (MOB9). */
function travelTogether(to: string, { event: one }: Posted, { event: other }: Posted): boolean {
  if (to.includes("/")) return true;
  return replyToOf(one) === undefined && replyToOf(other) === undefined && isReply(one) === isReply(other);
}
