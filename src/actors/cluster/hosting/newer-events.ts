/**
 * Leaves an event that only a newer host's machine declares to that host. `machines/actors/newer-hosts.ts` finds such hosts.
 *
 * The event is rejected as if its shard were moving, so its sender keeps it and those behind it. From then on this host
 * is _outdated_: it is not eligible, and so its shards do move. That ends if the newer host goes away.
 */
import type { HostEntry } from "../../../../machines/actors/hosts.js";
import { type HostCode, type NewerHost, newerHostsOf } from "../../../../machines/actors/newer-hosts.js";
import { handles } from "../../../statechart/describe.js";
import type { NewerEventsPort } from "../../shard/ports.js";

export class NewerEvents implements NewerEventsPort {
  readonly code: HostCode;
  readonly #changed: () => void;
  /** The descriptors of the events that have been left to a newer host. */
  readonly #left = new Set<string>();
  #hosts: readonly NewerHost[] = [];

  /** `changed` is called when the host may have become outdated. */
  constructor(code: HostCode, changed: () => void) {
    this.code = code;
    this.#changed = changed;
  }

  get exist(): boolean {
    return this.#hosts.length > 0;
  }

  get isOutdated(): boolean {
    return this.#hosts.some(
      ({ takesShards, newEvents }) => takesShards && newEvents.some((each) => this.#left.has(each)),
    );
  }

  /** Takes the latest list of the other hosts. */
  learn(others: readonly HostEntry[]): void {
    const wasOutdated = this.isOutdated;
    this.#hosts = newerHostsOf(this.code, others);
    if (this.isOutdated !== wasOutdated) this.#changed();
  }

  /** A wildcard of this host's machine does not count: it stands for the events that the machine does not know. */
  leave(type: string): boolean {
    if (!this.exist || this.code.events.includes(type)) return false;
    const descriptor = this.#hosts.flatMap(({ newEvents }) => newEvents).find((each) => handles(each, type));
    if (descriptor === undefined) return false;
    if (this.#left.has(descriptor)) return true;
    this.#left.add(descriptor);
    this.#changed();
    return true;
  }
}
