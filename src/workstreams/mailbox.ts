/** An attempt's messages. */
import type { Letter, WorkstreamMessage } from "../../machines/workstreams/requests.js";
import { text } from "../coordination/client/request-checks.js";
import type { AttemptPort } from "./attempt-port.js";
import { toLetter } from "./group-options.js";
import { surfaceUnlessOver } from "./line.js";
import type { RunningWorkstream, SendOptions } from "./running-workstream.js";
import { Bell } from "./waiting.js";
import { deadlineOf, waitOptionsOf } from "../base/async/deadline.js";
import { SerialQueue } from "../base/async/serial-queue.js";
import { asLongWait } from "../base/user-context.js";
import { unlessAborted } from "../base/async/abort.js";

export class Mailbox {
  /** Rings when a message has come. */
  readonly bell = new Bell();
  /** The number of the last message that the handler has got. */
  read = 0;
  readonly #port: AttemptPort;
  readonly #sends = new SerialQueue();
  readonly #looks = new SerialQueue();
  #receivers = 0;

  constructor(port: AttemptPort) {
    this.#port = port;
  }

  readonly send: RunningWorkstream["send"] = async (to, body, options) => {
    await this.#post(toLetter(text("to", to), body, options), options);
  };

  readonly broadcast: RunningWorkstream["broadcast"] = async (body, options) =>
    this.#post(toLetter(null, body, options), options);

  readonly receive: RunningWorkstream["receive"] = async (options = {}) => {
    using deadline = deadlineOf(options, { ...this.#port, what: `a message for ${this.#port.id}` });
    this.#receivers++;
    try {
      return await this.#next(deadline.signal);
    } finally {
      this.#receivers--;
      // Checkpoints are to wait for it again, and the guardian to expect progress.
      if (deadline.signal.aborted && !this.#port.signal.aborted) this.#look().catch(surfaceUnlessOver);
    }
  };

  /** Resolves when all that was sent so far is decided. */
  flush(): Promise<void> {
    return this.#sends.run(async () => {});
  }

  async #next(signal: AbortSignal): Promise<WorkstreamMessage> {
    for (;;) {
      const mailed = this.bell.next();
      const message = await unlessAborted(this.#look(), signal);
      if (message === null) await asLongWait(unlessAborted(mailed, signal));
      else if (message.number > this.read) {
        this.read = message.number;
        return message;
      }
    }
  }

  #look(): Promise<WorkstreamMessage | null> {
    return this.#looks.run(() =>
      this.#port.say("attempt.receive", { read: this.read, isWaiting: this.#receivers > 0 }),
    );
  }

  #post(letter: Letter, options: SendOptions | undefined): Promise<readonly string[]> {
    return this.#port.within(waitOptionsOf(options), (until) =>
      this.#sends.run(() => this.#port.say("attempt.send", letter, until)),
    );
  }
}
