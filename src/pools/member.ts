/** One process of a pool, as the pool sees it. */
import { constants } from "node:os";
import { type Choosable, hashOf } from "../../machines/pools/choice.js";
import { MemberHealth, type Sparable } from "../../machines/pools/sparing.js";
import type { Outcome } from "../tree/calls/call.js";
import type { ChildLink } from "../tree/node/children/child-link.js";

export class Member implements Choosable, Sparable {
  load = 0;
  readonly health = new MemberHealth();
  isSpared = false;
  /** Stops the timer that ends its time as a spared member. */
  cancelReadmission: (() => void) | null = null;
  /** It has refused a call because it drains; its report of that may be lost. */
  hasRefused = false;
  /** The transport has hinted that nobody listens at its path, and it has not been heard since. */
  isUnreachable = false;
  readonly link: ChildLink;
  /** A link passes to the next process that comes under the same id. */
  readonly boot: string;
  readonly hash: number;

  constructor(link: ChildLink) {
    this.link = link;
    this.boot = link.boot;
    this.hash = hashOf(link.id);
  }

  get isDraining(): boolean {
    return this.hasRefused || this.link.refuses("");
  }

  /** False for a plain child. */
  get isDirect(): boolean {
    return this.link.channel?.isFullPeer === true;
  }

  get isReady(): boolean {
    return this.link.state === "alive" && !this.isDraining && !this.link.isHeld;
  }
}

/** Node's own codes for a host name that cannot be resolved. */
const LOOKUP_CODES: ReadonlySet<string> = new Set(["ENOTFOUND", "EAI_AGAIN"]);

/** Whether an outcome speaks against the member. An error with a code of the application, such as OUT_OF_STOCK, is an answer. */
export function isMembersFault({ status, handlerCode, retryable }: Outcome): boolean {
  if (status !== "failed") return status === "timedOut" || status === "unknown";
  return (
    retryable || handlerCode === "" || Object.hasOwn(constants.errno, handlerCode) || LOOKUP_CODES.has(handlerCode)
  );
}

/** Whether waiting may have caused a failure: at the member, or at a node that its handler has called. */
export function isTimeout({ code, handlerCode }: Outcome): boolean {
  return code === "DEADLINE_EXCEEDED" || handlerCode === "ft.DEADLINE_EXCEEDED" || handlerCode === "ft.OVERLOADED";
}
