/** Speaks the host's contract directly, so that no check in a public client stands between a request and the root. */
import { hostContract } from "../../../src/coordination/host/host-contract.js";
import type { Node } from "../../../src/index.js";
import { encodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import { settle } from "./stage.js";

export interface Reply {
  /** The codes of all rejections in it, also those inside a batch. */
  readonly codes: readonly string[];
  /** False if the call itself has failed. */
  readonly isAnswered: boolean;
  /** Whether the host has decided anything. */
  readonly isServed: boolean;
  readonly text: string;
}

export class RawClient {
  readonly #node: Node;
  #number = 0;
  lease = "";
  leaseMs = 0;

  constructor(node: Node) {
    this.#node = node;
  }

  /** Opens a lease of its own beside that of the node's public clients. */
  async open(boot: string, wantedMs = 0): Promise<this> {
    const opened = await this.#node.request(hostContract.open, { boot, attempt: 1, wantedMs });
    if (opened.status !== "opened") throw new Error(`no lease was opened: ${opened.status}`);
    this.lease = opened.lease;
    this.leaseMs = opened.leaseMs;
    return this;
  }

  /** Sends each request as a proposal of its own, all in one message. */
  propose(service: string, requests: readonly unknown[], lease = this.lease): Promise<Reply> {
    const proposals = requests.map((request) => [++this.#number, service, encodePayload(request, "request")] as const);
    const proposed = { lease, proposals, knownBelow: 0, told: 0, seen: [0, 0], attachedBytesMax: 65_536 } as const;
    return replyTo(this.#node.request(hostContract.propose, proposed));
  }

  ask(service: string, request: unknown): Promise<Reply> {
    return replyTo(this.#node.request(hostContract.ask, { service, request }));
  }

  renew(lease = this.lease, told = 0): Promise<Reply> {
    return replyTo(
      this.#node.request(hostContract.renew, { lease, told, seen: [0, 0], wantedMs: 0, attachedBytesMax: 0 }),
    );
  }

  leave(lease = this.lease): Promise<Reply> {
    return replyTo(this.#node.request(hostContract.leave, { lease }));
  }
}

export async function replyTo(call: Promise<unknown>): Promise<Reply> {
  const end = await settle(call);
  if ("code" in end) return { codes: [end.code], isAnswered: false, isServed: false, text: end.message };
  const text = JSON.stringify(end.value ?? null);
  const codes = Array.from(text.matchAll(/"refusal":\{"code":"(\w+)"/g), ([, code = ""]) => code);
  return { codes, isAnswered: true, isServed: /"status":"(answered|renewed)"/.test(text), text };
}
