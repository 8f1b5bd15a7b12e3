/**
 * Fails the asks whose live actor has ended with its process. An ask outlasts the call that has delivered its question, so
 * it would otherwise wait for its timeout. As a call does, the asker's node keeps asking the root about the actor's host.
 *
 * Only a proved exit counts. The root also stops listing a host that is silent, and may still reply, or that stops in order,
 * and refuses its own questions.
 */
import { runDetached } from "../../base/async-context.js";
import { openAsksOf } from "../../events/open-asks.js";
import { postReply } from "../../events/refusals.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { refusalTo } from "../../tree/protocol/reply.js";
import {
  FIND_LIVE,
  type HostProcess,
  type LiveListing,
  type LiveQuestion,
  type LiveRoute,
} from "../directory/live-protocol.js";
import { askRoot } from "./locator.js";

/** Longer than a call's pause, because an ask may wait for days. */
const CHECK_MS = 500;

interface Host extends HostProcess {
  /** The `kind/id` that has taken each question, by its `replyTo`. */
  readonly questions: Map<string, string>;
}

export class ExitedHosts {
  readonly #runtime: NodeRuntime;
  /** By boot id. */
  readonly #hosts = new Map<string, Host>();
  #isChecking = false;

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime;
  }

  /** Call it when the live actor `key` on another node has taken a question. */
  follow(replyTo: string, key: string, { path, boot }: LiveRoute): void {
    if (!this.#isAwaited(replyTo, key)) return;
    const host = this.#hosts.get(boot) ?? { path, boot, questions: new Map<string, string>() };
    host.questions.set(replyTo, key);
    this.#hosts.set(boot, host);
    if (!this.#isChecking) this.#checkLater();
  }

  /** False for a question that was passed on to the actor, because the ask's own receiver may outlive it. */
  #isAwaited(replyTo: string, key: string): boolean {
    const { core } = this.#runtime;
    return openAsksOf(core).awaitsReplyOf(key, replyTo, core.now());
  }

  #checkLater(): void {
    this.#isChecking = this.#hosts.size > 0 && !this.#runtime.core.isOver;
    if (this.#isChecking) runDetached(() => this.#runtime.core.wait(() => void this.#check(), CHECK_MS));
  }

  async #check(): Promise<void> {
    this.#forgetEndedAsks();
    const hosts = [...this.#hosts.values()];
    const exited = hosts.length === 0 ? [] : await this.#exitedAmong(hosts);
    for (const host of hosts) if (exited.includes(host.boot)) this.#refuseAll(host);
    this.#checkLater();
  }

  #forgetEndedAsks(): void {
    for (const { boot, questions } of this.#hosts.values()) {
      for (const [replyTo, key] of questions) if (!this.#isAwaited(replyTo, key)) questions.delete(replyTo);
      if (questions.size === 0) this.#hosts.delete(boot);
    }
  }

  /** Resolves with their boot ids, and with none if the root is away. */
  async #exitedAmong(hosts: readonly Host[]): Promise<readonly string[]> {
    const processes = hosts.map(({ path, boot }) => ({ path, boot }));
    const question: LiveQuestion = { keys: [], doubted: [], processes };
    const listing = await askRoot<LiveListing>(this.#runtime, FIND_LIVE, question).catch(() => null);
    return listing?.exited ?? [];
  }

  #refuseAll({ path, boot, questions }: Host): void {
    const why = `the process of ${path} has exited before the reply came`;
    this.#hosts.delete(boot);
    for (const [replyTo, key] of questions)
      if (this.#isAwaited(replyTo, key)) postReply(this.#runtime, refusalTo(replyTo, "ASK_FAILED", why));
  }
}
