/** The links over which one node's own streams run, one for each process that serves some. */
import type { NodeParts } from "../tree/node/node-parts.js";
import { CallerLink, type CallerLinkPort } from "./caller-link.js";
import { lost } from "./failure.js";
import { type Ticket, windowBytesAmong } from "./packet.js";

export class CallerLinks implements CallerLinkPort {
  readonly node: NodeParts;
  /** The node's streams that are opening or open. */
  streamCount = 0;
  readonly #links = new Map<string, CallerLink>();
  #callCount = 0;

  constructor(node: NodeParts) {
    this.node = node;
  }

  get windowBytes(): number {
    return windowBytesAmong(this.streamCount);
  }

  linkFor(ticket: Ticket): CallerLink {
    const link = this.#links.get(keyOf(ticket)) ?? new CallerLink(this, ticket);
    this.#links.set(keyOf(ticket), link);
    return link;
  }

  nextCallId(): string {
    return `${this.node.core.boot}-s${++this.#callCount}`;
  }

  retired({ ticket }: CallerLink): void {
    this.#links.delete(keyOf(ticket));
  }

  close(why: string): void {
    for (const link of this.#links.values()) link.fail(lost(why));
  }
}

function keyOf({ path, boot }: Ticket): string {
  return `${path} ${boot}`;
}
