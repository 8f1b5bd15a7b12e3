/** The streams that one node's handlers serve: it issues their tickets, and hands each exchange to its link. */
import { randomUUID } from "node:crypto";
import type { CallSink, Outcome } from "../tree/calls/call.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { addServiceToCore } from "../tree/node/core/services.js";
import type { HandlerEnvironment, Invocation } from "../tree/node/handlers/executor.js";
import type { GeneratorHandler } from "../tree/node/handlers/generator-handler.js";
import type { NodeParts } from "../tree/node/node-parts.js";
import type { EncodedResult } from "../tree/protocol/payloads/encoded-result.js";
import { Beats } from "./beats.js";
import { lost } from "./failure.js";
import { BEATS_PER_DEAD_TIME, exchangeIn, type Ticket, windowBytesAmong } from "./packet.js";
import { ServedLink, type ServedLinkPort } from "./served-link.js";
import { ServedStream, type ServedStreamPort } from "./served-stream.js";

interface Unopened {
  readonly stream: ServedStream;
  readonly beats: Beats;
}

export class ServedStreams implements ServedLinkPort, ServedStreamPort {
  readonly core: NodeCore;
  readonly beatMs: number;
  readonly #node: NodeParts;
  readonly #links = new Map<string, ServedLink>();
  /** By the id of their ticket, until the caller shows it. */
  readonly #unopened = new Map<string, Unopened>();
  #runningCount = 0;

  constructor(node: NodeParts) {
    this.core = node.core;
    this.beatMs = Math.ceil(node.core.options.failureDetector.deadMs / BEATS_PER_DEAD_TIME);
    this.#node = node;
    const giveUp = async (): Promise<void> => this.#giveUp();
    addServiceToCore(node.core, { lastAnswers: giveUp, lastMessages: giveUp });
  }

  get windowBytes(): number {
    return windowBytesAmong(this.#runningCount);
  }

  /** Whether every caller has the last chunk of each of its streams. */
  get isDelivered(): boolean {
    return [...this.#links.values()].every(({ streams }) => streams.size === 0);
  }

  /** Takes an opening call. @throws Refusal */
  issue(call: GeneratorHandler, opening: Invocation, environment: HandlerEnvironment): Ticket {
    const stream = new ServedStream(this);
    const sink: CallSink = {
      progress: () => {},
      settle: (outcome) => {
        this.#runningCount--;
        stream.settle(outcome);
      },
    };
    this.#node.work.executor.runSequel(opening, (sequel) => stream.run(call, opening, sequel, environment), sink);
    this.#runningCount++;
    const id = randomUUID();
    const fellSilent = (): void => this.redeem(id)?.close(lost("the caller has not shown its ticket"));
    this.#unopened.set(id, { stream, beats: new Beats(this.core, this.beatMs, { fellSilent }) });
    const { path, boot } = this.core;
    return { ftStream: id, path, boot, beatMs: this.beatMs, bytesMax: this.core.maxBodyBytes() };
  }

  /** Returns null for a link that has ended, or never was. */
  exchange(input: unknown): Promise<EncodedResult> | null {
    const packet = exchangeIn(input);
    if (packet === null) return null;
    const { head } = packet;
    const isNew = !this.#links.has(head.link) && this.#unopened.has(head.link);
    if (isNew) this.#links.set(head.link, new ServedLink(this, head));
    return this.#links.get(head.link)?.exchange(packet) ?? null;
  }

  redeem(id: string): ServedStream | undefined {
    const unopened = this.#unopened.get(id);
    this.#unopened.delete(id);
    unopened?.beats.stop();
    return unopened?.stream;
  }

  forget(link: ServedLink, outcome: Outcome): void {
    this.#links.delete(link.id);
    // The last exchange may have overtaken the first, which would then make the link again.
    this.redeem(link.id)?.close(outcome);
  }

  endSequel(sequel: Invocation, end: Outcome | Error): void {
    this.#node.work.executor.endSequel(sequel, end);
  }

  close(why: string): void {
    for (const link of this.#links.values()) link.close(lost(why));
    for (const id of this.#unopened.keys()) this.redeem(id)?.close(lost(why));
  }

  /** The time of a stop, or of the end after a failure, is over. Callers that are told so need not wait until they have missed the node. */
  #giveUp(): void {
    const outcome = lost(`${this.core.path} has ended before the stream's end`);
    for (const link of this.#links.values()) {
      for (const stream of link.streams.values()) stream.fail(outcome);
      link.flush();
    }
  }
}
