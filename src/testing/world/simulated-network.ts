/**
 * A network in virtual time: hosts that lose, double, delay and reorder messages, partitions, outages, pauses and deaths,
 * all from one seed.
 *
 * Each host is one simulated process: its own clock view and its own transport. What happens to one does not touch the
 * others, except through messages. As on NATS, a sender that asks for it gets a hint when a message has no subscriber: when
 * the receiver is dead or disconnected, but not when it is paused or behind a cut.
 */
import type { Clock, Random } from "../../base/time/clock.js";
import { InvalidOptionError } from "../../base/errors.js";
import { WARNING_NAME } from "../../base/mishaps.js";
import type { SimulatedClock } from "./simulated-clock.js";
import { nearPatternsOf, patternsOf } from "../../tree/transport/subscriptions.js";
import { setSubscriberCheck } from "../../tree/transport/own-transports.js";
import { SimulatedHost } from "./simulated-host.js";
import { type LinkTraffic, ThrottledLink } from "./throttled-link.js";

/** What may happen to a message between two hosts. */
export interface NetworkFaults {
  /** Probability that a message is lost. @default 0 */
  readonly drop?: number;
  /** Probability that a message arrives twice. @default 0 */
  readonly duplicate?: number;
  /** Shortest time on the way, milliseconds. @default 1 */
  readonly minDelayMs?: number;
  /** Longest time on the way, milliseconds. @default 5 */
  readonly maxDelayMs?: number;
  /** Whether messages may overtake each other; otherwise those of one pair of hosts keep their order. @default false */
  readonly reorder?: boolean;
  /** Probability that a sender is told that nobody listens, although its message is on its way. @default 0 */
  readonly falseHint?: number;
  /** Probability that a sender is not told that nobody listens. @default 0 */
  readonly missedHint?: number;
}

export interface NetworkOptions {
  /** The virtual clock by which messages are delayed and delivered. */
  readonly clock: SimulatedClock;
  /** The source of random numbers that decides each message's delay, loss and duplication. */
  readonly random: Random;
  /** The faults with which the network starts. @default none, 1 to 5 ms on the way */
  readonly faults?: NetworkFaults;
  /** The tree name of the hosts' transports. @default "sim" */
  readonly tree?: string;
  /** The size limit of a message. @default 1 MiB */
  readonly maxPayloadBytes?: number;
}

export interface SimulatedHostOptions {
  /** How much the host's wall clock is ahead of the simulation's, milliseconds; negative when behind. @default 0 */
  readonly wallSkewMs?: number;
  /** How fast the host's clock runs: 1.01 is one percent fast. @default 1 */
  readonly clockRate?: number;
}

export interface NetworkStats {
  sent: number;
  delivered: number;
  dropped: number;
  duplicated: number;
}

interface Message {
  /** What the receiver subscribed to. */
  readonly pattern: string;
  readonly subject: string;
  readonly payload: Uint8Array;
}

interface Delivery {
  readonly to: SimulatedHost;
  readonly message: Message;
}

const NO_FAULTS: Required<NetworkFaults> = {
  drop: 0,
  duplicate: 0,
  minDelayMs: 1,
  maxDelayMs: 5,
  reorder: false,
  falseHint: 0,
  missedHint: 0,
};

export class SimulatedNetwork {
  readonly stats: NetworkStats = { sent: 0, delivered: 0, dropped: 0, duplicated: 0 };
  readonly #options: NetworkOptions;
  /** Who listens, by subject or pattern. */
  readonly #listening = new Map<string, Set<SimulatedHost>>();
  /** How often hosts listen to patterns that end in `>`: mostly nobody does. */
  #tails = 0;
  /** Ordered pairs of hosts between which nothing gets through. */
  readonly #cuts = new Set<string>();
  /** What is kept back, by the name of a host. */
  readonly #holds = new Map<string, (() => void)[]>();
  /** When the last message of each ordered pair arrives, to keep their order. */
  readonly #lastArrivalMs = new Map<string, number>();
  /** The throttled links, by the name of a host or process behind them. */
  readonly #links = new Map<string, ThrottledLink>();
  /** The names of all hosts and processes so far, and the unknown names that were warned of. */
  readonly #names = new Set<string>();
  #faults: Required<NetworkFaults>;

  constructor(options: NetworkOptions) {
    this.#options = options;
    this.#faults = resolveFaults(options.faults ?? {});
  }

  /** Those in force. */
  get faults(): Required<NetworkFaults> {
    return this.#faults;
  }

  /** Replaces all faults; messages on the way are not affected. */
  setFaults(faults: NetworkFaults): void {
    this.#faults = resolveFaults(faults);
  }

  /** Adds a host: one simulated process. The name of a dead one can be given again. */
  host(name: string, { wallSkewMs = 0, clockRate = 1 }: SimulatedHostOptions = {}): SimulatedHost {
    const { clock, random, tree = "sim", maxPayloadBytes = 1_048_576 } = this.#options;
    const host = new SimulatedHost({
      name,
      clock,
      random,
      tree,
      maxPayloadBytes,
      wallSkewMs,
      clockRate,
      send: (subject, payload, hintSubject) => this.#send(host, subject, payload, hintSubject),
      listens: (subject, isListening) => this.#listens(host, subject, isListening),
    });
    for (const known of namesOf(host)) this.#names.add(known);
    setSubscriberCheck(host.transport, (subject) => (this.#listening.get(subject)?.size ?? 0) > 0);
    return host;
  }

  /** Cuts the processes of `from` off from those of `to`, in this direction only, also after they restart. */
  cut(from: readonly string[], to: readonly string[]): void {
    this.#warnOfUnknown([...from, ...to]);
    for (const a of from) for (const b of to) this.#cuts.add(pair(a, b));
  }

  /** Cuts two groups of processes off from each other, also after they restart. */
  partition(some: readonly string[], others: readonly string[]): void {
    this.cut(some, others);
    this.cut(others, some);
  }

  /** Keeps back whatever a process sends or is sent; the returned function delivers all of it at once. */
  hold(name: string): () => void {
    this.#warnOfUnknown([name]);
    const held: (() => void)[] = [];
    this.#holds.set(name, held);
    return () => {
      if (this.#holds.get(name) === held) this.#holds.delete(name);
      for (const deliver of held.splice(0)) deliver();
    };
  }

  /**
   * Puts the named processes behind one shared link that carries `bytesPerSecond` in each direction, and returns its
   * counters. Messages among them do not cross it. The link outlasts restarts and `heal`; another call replaces it.
   *
   * @throws InvalidOptionError
   */
  throttle(names: readonly string[], bytesPerSecond: number): LinkTraffic {
    if (!(bytesPerSecond > 0)) throw new InvalidOptionError("bytesPerSecond", bytesPerSecond, "a number > 0");
    this.#warnOfUnknown(names);
    const link = new ThrottledLink(this.#options.clock, bytesPerSecond);
    for (const name of names) this.#links.set(name, link);
    return link.traffic;
  }

  /** Ends all cuts and partitions. */
  heal(): void {
    this.#cuts.clear();
  }

  /** Waits for a microtask, because a test may set a fault just before it adds the process. */
  #warnOfUnknown(names: readonly string[]): void {
    if (names.every((name) => this.#names.has(name))) return;
    queueMicrotask(() => {
      for (const name of names) {
        if (this.#names.has(name)) continue;
        this.#names.add(name);
        const message = `no simulated process is named ${JSON.stringify(name)}, so its network fault has no effect until one is added`;
        process.emitWarning(message, WARNING_NAME, "TEST_UNKNOWN_PROCESS");
      }
    });
  }

  #send(from: SimulatedHost, subject: string, payload: Uint8Array, hintSubject: string | undefined): void {
    this.stats.sent++;
    let hasListener = false;
    const throttled: Delivery[] = [];
    for (const pattern of this.#tails > 0 ? patternsOf(subject) : nearPatternsOf(subject)) {
      for (const to of this.#listening.get(pattern) ?? []) {
        if (!to.isReachable) continue;
        hasListener = true;
        const isDirect = entryOf(this.#links, from) === entryOf(this.#links, to);
        if (isDirect || this.#isCut(from, to)) this.#carry(from, to, { pattern, subject, payload });
        else throttled.push({ to, message: { pattern, subject, payload: new Uint8Array(payload) } });
      }
    }
    if (throttled.length > 0) this.#upload(from, throttled, subject.length + payload.length);
    if (hintSubject !== undefined && this.#givesHint(hasListener)) this.#hintLater(from, hintSubject);
  }

  /** A message crosses each link once, however many processes listen beyond it. */
  #upload(from: SimulatedHost, deliveries: readonly Delivery[], bytes: number): void {
    const link = entryOf(this.#links, from);
    if (link === undefined) this.#download(from, deliveries, bytes);
    else link.carry("sentBytes", bytes, () => this.#download(from, deliveries, bytes));
  }

  #download(from: SimulatedHost, deliveries: readonly Delivery[], bytes: number): void {
    const byLink = new Map<ThrottledLink | undefined, Delivery[]>();
    for (const delivery of deliveries) {
      const link = entryOf(this.#links, delivery.to);
      const group = byLink.get(link) ?? [];
      group.push(delivery);
      byLink.set(link, group);
    }
    for (const [link, group] of byLink) {
      const arrive = (): void => group.forEach(({ to, message }) => this.#carry(from, to, message));
      if (link === undefined) arrive();
      else link.carry("receivedBytes", bytes, arrive);
    }
  }

  #isCut(from: SimulatedHost, to: SimulatedHost): boolean {
    if (this.#cuts.size === 0) return false;
    return namesOf(from).some((a) => namesOf(to).some((b) => this.#cuts.has(pair(a, b))));
  }

  #givesHint(hasListener: boolean): boolean {
    const { random } = this.#options;
    const { falseHint, missedHint } = this.#faults;
    return hasListener ? falseHint > 0 && random() < falseHint : random() >= missedHint;
  }

  #hintLater(host: SimulatedHost, hintSubject: string): void {
    const { clock, random } = this.#options;
    const { minDelayMs, maxDelayMs } = this.#faults;
    clock.setTimeout(() => host.hint(hintSubject), minDelayMs + random() * (maxDelayMs - minDelayMs));
  }

  #listens(host: SimulatedHost, subject: string, isListening: boolean): void {
    let hosts = this.#listening.get(subject);
    if (hosts === undefined) this.#listening.set(subject, (hosts = new Set()));
    if (isListening) hosts.add(host);
    else hosts.delete(host);
    if (subject.endsWith(">")) this.#tails += isListening ? 1 : -1;
    if (hosts.size === 0) this.#listening.delete(subject);
  }

  #carry(from: SimulatedHost, to: SimulatedHost, message: Message): void {
    const { random } = this.#options;
    const isLocal = from === to;
    if (!isLocal && (this.#isCut(from, to) || random() < this.#faults.drop)) {
      this.stats.dropped++;
      return;
    }
    const copies = !isLocal && random() < this.#faults.duplicate ? 2 : 1;
    if (copies === 2) this.stats.duplicated++;
    for (let i = 0; i < copies; i++) this.#deliverLater(from, to, message);
  }

  #deliverLater(from: SimulatedHost, to: SimulatedHost, { pattern, subject, payload }: Message): void {
    const { clock } = this.#options;
    const arrivalMs = this.#arrivalMs(clock, from, to);
    const copy = new Uint8Array(payload);
    const arrive = (): void => {
      const held = entryOf(this.#holds, to) ?? entryOf(this.#holds, from);
      if (held !== undefined) held.push(arrive);
      else if (to.deliver(pattern, subject, copy)) this.stats.delivered++;
    };
    clock.setTimeout(arrive, arrivalMs - clock.now());
  }

  #arrivalMs(clock: Clock, from: SimulatedHost, to: SimulatedHost): number {
    if (from === to) return clock.now();
    const { minDelayMs, maxDelayMs, reorder } = this.#faults;
    const drawnMs = clock.now() + minDelayMs + this.#options.random() * (maxDelayMs - minDelayMs);
    const key = pair(from.name, to.name);
    const arrivalMs = reorder ? drawnMs : Math.max(drawnMs, this.#lastArrivalMs.get(key) ?? 0);
    this.#lastArrivalMs.set(key, arrivalMs);
    return arrivalMs;
  }
}

/** A `SimulatedWorld` names each start of the process `shop` as a host, such as `shop@3`. */
function namesOf({ name }: SimulatedHost): readonly [host: string, process: string] {
  return [name, name.replace(/@\d+$/, "")];
}

function entryOf<Entry>(byName: ReadonlyMap<string, Entry>, host: SimulatedHost): Entry | undefined {
  if (byName.size === 0) return undefined;
  const [hostName, processName] = namesOf(host);
  return byName.get(hostName) ?? byName.get(processName);
}

function pair(from: string, to: string): string {
  return `${from}→${to}`;
}

function resolveFaults(faults: NetworkFaults): Required<NetworkFaults> {
  const resolved = { ...NO_FAULTS, ...faults };
  for (const name of ["drop", "duplicate", "falseHint", "missedHint"] as const) {
    const value = resolved[name];
    if (!(value >= 0 && value <= 1)) throw new InvalidOptionError(`faults.${name}`, value, "a probability from 0 to 1");
  }
  const { minDelayMs, maxDelayMs } = resolved;
  if (!(minDelayMs >= 0)) throw new InvalidOptionError("faults.minDelayMs", minDelayMs, "a number >= 0");
  if (!(maxDelayMs >= minDelayMs)) throw new InvalidOptionError("faults.maxDelayMs", maxDelayMs, ">= minDelayMs");
  return resolved;
}
