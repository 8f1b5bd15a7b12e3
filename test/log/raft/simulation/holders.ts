/** Every member stands for several logs, busy ones and such that rest. Holders write and read one key, and resign now and then. */
import { elect } from "../../../../src/log/elect.js";
import type { Term } from "../../../../src/log/term.js";
import { propertyOf } from "../../../../src/base/mishaps.js";
import { firstImpossible } from "../../../simulation/linearizability/check.js";
import { keyModel, type KeyOperation, type KeyState } from "../../../simulation/linearizability/models.js";
import type { Recorded } from "../../../coordination/simulation/stage.js";
import { pause, type Started } from "./cluster.js";
import type { EngineRun, Workload } from "./engine-run.js";

/** The last one is first used when members may have changed. */
const LOGS = [
  { pauseMs: 80, fromMs: 0 },
  { pauseMs: 1_500, fromMs: 0 },
  { pauseMs: 500, fromMs: 5_000 },
];

export class Holders implements Workload {
  readonly faultsMs = 10_000;
  readonly recoveryMs = 15_000;
  readonly served = LOGS.map(() => 0);
  terms = 0;
  readonly #run: EngineRun;
  readonly #held = new Map<Term, Started>();
  readonly #histories = LOGS.map(() => new Set<Recorded<KeyOperation>>());
  /** The number of each log's latest term. */
  readonly #latest = new Map<string, number>();
  #values = 0;

  constructor(run: EngineRun) {
    this.#run = run;
  }

  use(started: Started): Promise<unknown> {
    const { host, log, name: id } = started;
    const { clock, random } = host;
    const standing = LOGS.map(async ({ pauseMs, fromMs }, place) => {
      await pause(host, fromMs - this.#run.nowMs);
      for await (const term of elect(`log${place}`, { log, id, clock, random, snapshotEvery: 10 })) {
        this.#begin(term, started);
        while (this.#held.has(term) && random() > 0.02) {
          void this.#decide(term, place);
          await pause(host, random() * (term.isSure ? pauseMs : 1_000));
        }
      }
    });
    return Promise.all(standing);
  }

  check(): void {
    for (const [term, { host, name }] of this.#held) {
      if (!host.isAlive) this.#held.delete(term);
      else if (term.number !== this.#latest.get(term.log) && term.isSure) {
        this.#run.breaks(`${name} is sure of ${term.log}, which another one has held since`, "one holder");
      }
    }
  }

  async conclude(): Promise<void> {
    for (const history of this.#histories) {
      const wrong = firstImpossible(keyModel, [...history]);
      if (wrong !== null) this.#run.breaks(JSON.stringify(wrong), "linearizability");
    }
  }

  #begin(term: Term, started: Started): void {
    this.terms++;
    this.#run.note(`${started.name} holds ${term.log}`);
    this.#held.set(term, started);
    this.#latest.set(term.log, term.number);
    void term.ended.then(() => this.#held.delete(term));
  }

  /** Also while it is not sure: no answer may depend on a clock. */
  async #decide(term: Term, place: number): Promise<void> {
    const history = this.#histories[place] as Set<Recorded<KeyOperation>>;
    const isRead = this.#run.random() < 0.5;
    const recorded = { calledMs: this.#run.nowMs, returnedMs: Infinity } as Recorded<KeyOperation>;
    try {
      await term.decide((tables) => {
        const state = (tables.get("t", "k") ?? keyModel.initial) as KeyState;
        const value = { value: ++this.#values, version: state.version + 1 };
        recorded.operation = isRead ? { type: "get", ...state } : { type: "put", ...value };
        if (!isRead) history.add(recorded);
        return { changes: isRead ? [] : [{ table: "t", key: "k", value }], result: null };
      });
      history.add(Object.assign(recorded, { returnedMs: this.#run.nowMs }));
      this.served[place] = (this.served[place] ?? 0) + 1;
    } catch (error) {
      if (propertyOf(error, "status") === "notStarted") history.delete(recorded);
    }
  }
}
