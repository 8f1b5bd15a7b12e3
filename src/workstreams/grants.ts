/** The resources and file locks of an attempt. */
import type { Granted, Wanted } from "../../machines/workstreams/requests.js";
import { atLeast as noLess, known, record, knownKeys } from "../base/option-checks.js";
import type { AttemptPort } from "./attempt-port.js";
import { amounts as checkAmounts } from "./group-options.js";
import { surfaceUnlessOver } from "./line.js";
import type { FileLock, RunningWorkstream } from "./running-workstream.js";
import { deadlineOf } from "../base/async/deadline.js";
import { asLongWait } from "../base/user-context.js";
import { unlessAborted } from "../base/async/abort.js";
import { type WorkstreamWaitOptions } from "./waiting.js";

export class Grants {
  readonly #port: AttemptPort;
  readonly #waits = new Map<number, (granted: Granted) => void>();
  #ids = 0;

  constructor(port: AttemptPort) {
    this.#port = port;
  }

  readonly request: RunningWorkstream["request"] = async (amounts, options = {}) => {
    known("options", record("options", options), ["atLeast", "timeoutMs", "signal"]);
    const { atLeast = {}, ...wait } = options;
    const wanted = Object.entries(checkAmounts("amounts", amounts));
    knownKeys("atLeast", checkAmounts("atLeast", atLeast), Object.keys(amounts));
    for (const [name, amount] of wanted) noLess(`amounts.${name}`, amount, `atLeast.${name}`, atLeast[name] ?? 0);
    const grant = await this.demand({ amounts, atLeast }, wait);
    return { ...grant, isCounterOffer: wanted.some(([name, amount]) => grant.amounts[name] !== amount) };
  };

  granted(id: number, granted: Granted): void {
    this.#waits.get(id)?.(granted);
  }

  async demand(wanted: Wanted, options: WorkstreamWaitOptions): Promise<FileLock & Granted> {
    const what = `the grant of ${"file" in wanted ? wanted.file : Object.keys(wanted.amounts).join(", ")} to ${this.#port.id}`;
    using deadline = deadlineOf(options, {
      ...this.#port,
      what,
      why: () => "the group's contentions() shows who holds it",
    });
    deadline.signal.throwIfAborted();
    const id = ++this.#ids;
    const told = new Promise<Granted>((resolve) => this.#waits.set(id, resolve));
    const asked = this.#port.say("attempt.demand", { id, wanted });
    let released: Promise<void> | null = null;
    // A release that overtook its demand would release nothing.
    const release = (wait?: WorkstreamWaitOptions): Promise<void> => {
      const releasing = (released ??= asked.then(
        () => this.#release(id),
        () => {},
      ));
      return this.#port.within(wait, () => releasing);
    };
    try {
      const granted = await asLongWait(
        unlessAborted(
          asked.then((answer) => answer ?? told),
          deadline.signal,
        ),
      );
      return { ...granted, release, [Symbol.asyncDispose]: () => release() };
    } catch (error) {
      void release();
      throw error;
    } finally {
      this.#waits.delete(id);
    }
  }

  async #release(id: number): Promise<void> {
    await this.#port.say("attempt.release", { id }).catch(surfaceUnlessOver);
  }
}
