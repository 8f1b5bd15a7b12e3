/** The way of news between members: calls of the tree, in parts that fit into messages. */
import type { Endpoint } from "../../node-api/node.js";
import { contract, operation } from "../../tree/node/options/contract.js";
import { decodePayload, encodePayload } from "../../tree/protocol/payloads/payload.js";
import type { Reception, ReplicaNews } from "./replica-teller.js";

export interface NewsPart {
  readonly replica: string;
  readonly from: string;
  /** Tells the sendings of one process apart. */
  readonly sending: number;
  readonly place: number;
  readonly count: number;
  readonly bytes: Uint8Array;
}

export const replicaContract = contract("ft-replicas", 1, {
  /** `taken`, too, for each part but the last. */
  tell: operation<NewsPart, Reception>(),
});

export interface ReplicaPostOptions {
  readonly node: Endpoint;
  readonly replica: string;
  readonly receive: (news: ReplicaNews) => Reception;
}

const PART_BYTES = 131_072;

export class ReplicaPost {
  readonly #options: ReplicaPostOptions;
  #sendings = 0;
  /** What has come of the latest sending of each member. */
  readonly #arriving = new Map<string, { readonly sending: number; readonly parts: Uint8Array[] }>();

  constructor(options: ReplicaPostOptions) {
    this.#options = options;
  }

  /** @throws CommandError, NodeEndedError */
  async send(path: string, news: ReplicaNews, timeoutMs: number): Promise<Reception> {
    const { node, replica } = this.#options;
    const bytes = encodePayload(news, "news");
    const count = Math.ceil(bytes.length / PART_BYTES);
    const sending = ++this.#sendings;
    const options = { timeoutMs, idempotent: true, onOverload: "wait" } as const;
    let reception: Reception = "taken";
    for (let place = 0; place < count && reception === "taken"; place += 1) {
      const part = bytes.slice(place * PART_BYTES, (place + 1) * PART_BYTES);
      const told = { replica, from: node.path, sending, place, count, bytes: part };
      reception = await node.call(path, replicaContract.tell, told, options);
    }
    return reception;
  }

  receive({ from, sending, place, count, bytes }: NewsPart): Reception {
    const before = this.#arriving.get(from);
    const parts = place > 0 && before?.sending === sending ? before.parts : [];
    // A part is missing: this process was not there, or another one at the sender's path speaks, too.
    if (parts.length !== place) return "refused";
    parts.push(bytes);
    this.#arriving.set(from, { sending, parts });
    if (parts.length < count) return "taken";
    this.#arriving.delete(from);
    const news = decodePayload(Buffer.concat(parts), "news") as ReplicaNews;
    const { from: author } = "legacy" in news ? news.legacy : news.message;
    return author === from ? this.#options.receive(news) : "refused";
  }
}
