/** What happens in a scenario, line by line: on the wire, and at the nodes. */
import type { Node, Transport } from "../../../src/index.js";
import type { Clock } from "../../../src/base/time/clock.js";
import { inWords, Words } from "./words.js";

/** Shorter pauses are not told. */
const PAUSE_MS = 150;

interface Loss {
  readonly kind: string;
  readonly sender: string;
}

export class Trace {
  readonly words = new Words();
  readonly #clock: Clock;
  /** Of the present step. */
  #lines: string[] = [];
  #toldAtMs = 0;
  /** What was sent in this step, to tell nothing twice. */
  #sent = new Set<string>();
  #repetitions = 0;
  #losses: Loss[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  begin(): void {
    this.#lines = [];
    this.#toldAtMs = this.#clock.now();
    this.#sent.clear();
    this.#repetitions = 0;
  }

  /** All since `begin`. */
  end(): readonly string[] {
    if (this.#repetitions > 0) this.#tellPause();
    return this.#lines;
  }

  /** The next message of this kind that this process sends does not arrive. */
  lose(kind: string, sender: string): void {
    this.#losses.push({ kind, sender });
  }

  /** A transport whose messages are told. What a leaf calls to children that it does not have is not. */
  overheard(sender: string, transport: Transport, hasChildren: boolean): Transport {
    const publish: Transport["publish"] = (subject, payload, options) => {
      const isHeard = transport.connected && (hasChildren || !subject.includes(".all."));
      const line = isHeard ? this.words.line(sender, subject, payload) : null;
      const isLost = line !== null && this.#isLost(sender, line);
      if (line !== null) this.#tellOnce(isLost ? `${line}  ✗ lost` : line);
      if (!isLost) transport.publish(subject, payload, options);
    };
    return Object.create(transport, { publish: { value: publish } }) as Transport;
  }

  follow(name: string, node: Node): void {
    const tell = (what: string, why = ""): void => this.at(name, why === "" ? what : `${what} (${why})`);
    node.on("state.changed", ({ state, reasons }) => tell(`is ${state}`, reasons.join()));
    node.on("child.changed", ({ id, state }) => tell(`knows ${id} as ${state}`));
    node.on("supervision.decided", ({ id, generation, decision, reason }) =>
      tell(`decides: ${id} ${generation} ${decision}`, reason),
    );
    node.on("sync.received", ({ document }) => tell(`has the document ${JSON.stringify(document)}`));
    node.on("node.fenced", ({ error }) => tell(`is refused: ${error.code}`));
    node.on("node.ended", ({ reason }) => tell(`has ended: ${reason}`));
  }

  /** Something that happens at a node. */
  at(name: string, what: string): void {
    this.#tell(`    ${name} ${what}`);
  }

  #isLost(sender: string, line: string): boolean {
    const loss = this.#losses.find((each) => each.sender === sender && line.includes(` ${each.kind}`));
    this.#losses = this.#losses.filter((other) => other !== loss);
    return loss !== undefined;
  }

  /** What is sent again and again is counted. */
  #tellOnce(line: string): void {
    const message = line.replace(/ (?:deadline|remaining)Ms=\S+/, "");
    if (this.#sent.has(message)) this.#repetitions++;
    else this.#tell(line);
    this.#sent.add(message);
  }

  #tell(line: string): void {
    this.#tellPause();
    this.#lines.push(`  ${line}`);
  }

  #tellPause(): void {
    const pauseMs = this.#clock.now() - this.#toldAtMs;
    this.#toldAtMs += pauseMs;
    if (pauseMs < PAUSE_MS) return;
    this.#lines.push(`  … ${inWords(pauseMs)}${this.#repetitions > 0 ? ` with ${this.#repetitions} repetitions` : ""}`);
    this.#repetitions = 0;
  }
}
