/** The group of one log. Its state is the commands that the holder's snapshots have not replaced yet. */
import { membersOf, type Way } from "../../../machines/raft/configuration.js";
import type { Entry, Message } from "../../../machines/raft/messages.js";
import { Group, type GroupOptions, type GroupPort, type Proposed } from "./group.js";
import { fieldOf, payloadOf } from "./proposals.js";
import type { RosterGroup } from "./roster-group.js";

export interface LogGroupPort extends GroupPort {
  readonly rosterGroup: RosterGroup;
  /** There may be something new for the readers of this log. */
  deliver(log: string): void;
  /** The write-ahead log holds commands that are to be erased. */
  erased(): void;
}

/** One decision after the other costs no messages for the news of each commit. */
const LINGER_MS = 2;

export class LogGroup extends Group {
  /** Commands may have been removed since this process began. */
  wasShortened = false;
  readonly #port: LogGroupPort;
  #commands: Proposed[];
  /** The latest raft term whose leader was chosen by somebody, or was asked to hand over. */
  #chosenTerm = 0;

  constructor(port: LogGroupPort, options: Pick<GroupOptions, "name" | "saved" | "bootMs">) {
    const { roster } = port.rosterGroup;
    const isAbsent = (member: string): boolean => !roster.isPresent(member);
    super(port, { ...options, isAbsent, lingerMs: LINGER_MS, settings: port.options.settings });
    this.#port = port;
    this.#commands = [...options.saved.snapshot.entries] as Proposed[];
  }

  /** Up to `count` commands after the one at `index`, or from the first on for 0; null if that one is gone. */
  after(index: number, count: number): readonly Proposed[] | null {
    let place = 0;
    for (let end = this.#commands.length; place < end;) {
      const middle = (place + end) >> 1;
      if ((this.#commands[middle] as Proposed).index > index) end = middle;
      else place = middle + 1;
    }
    return index === 0 || this.#commands[place - 1]?.index === index
      ? this.#commands.slice(place, place + count)
      : null;
  }

  /** Has this member lead, for the holder here: a hop less for each decision. Only a new holder overrules an operator. */
  attract({ isNewHolder }: { readonly isNewHolder: boolean }): void {
    const { id, leader, term } = this.raft;
    if (leader === null || leader === id || (term <= this.#chosenTerm && !isNewHolder)) return;
    this.#chosenTerm = term;
    this.transfer(id);
  }

  override step(message: Message, nowMs: number): void {
    if (message.body.type === "vote" && message.body.isTransfer) this.#chosenTerm = message.term;
    super.step(message, nowMs);
  }

  override turn(nowMs: number): void {
    super.turn(nowMs);
    this.#port.deliver(this.name);
  }

  protected get origin(): number {
    return this.#port.rosterGroup.presence;
  }

  /** Whoever is in the roster hears all logs: its leader has to see that they are in shape (RA20). */
  protected get way(): Way {
    const { roster, raft } = this.#port.rosterGroup;
    return { wanted: roster.wanted, kept: membersOf(raft.log.configuration), mayVotersChange: true };
  }

  protected apply(entry: Proposed): void {
    if (entry.type === "command") return void this.#commands.push(entry);
    this.wasShortened = true;
    const first = fieldOf(entry, "mark");
    const removesAny = (this.#commands[0]?.index ?? first) < first;
    if (removesAny && payloadOf(entry).length > 0) this.#port.erased();
    this.#commands = this.#commands.filter(({ index }) => index >= first);
  }

  protected state(): readonly Entry[] {
    return [...this.#commands];
  }

  protected restore(state: readonly Entry[]): void {
    this.wasShortened = true;
    // The entries that this member has missed may include an erasure.
    if (this.#commands.length > 0) this.#port.erased();
    this.#commands = [...state] as Proposed[];
  }
}
