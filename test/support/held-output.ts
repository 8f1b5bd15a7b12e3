/**
 * Prints what the child processes and threads of a test file have written only if that file fails. They inherit the
 * streams of vitest's worker, which the option `silent` does not cover.
 */
import { Writable } from "node:stream";
import {
  ForksPoolWorker,
  type PoolOptions,
  type PoolRunnerInitializer,
  type Reporter,
  type WorkerRequest,
} from "vitest/node";

/** These warnings of Node point to a fault even if the test passes, so they are never held. */
const ALWAYS_SHOWN = /DeprecationWarning|MaxListenersExceededWarning/;

interface HeldText {
  /** The test files that the worker was running. */
  readonly files: readonly string[];
  readonly text: string;
}

/** Undefined until `heldOutputReporter` has started. */
let held: HeldText[] | undefined;

class HoldingWorker extends ForksPoolWorker {
  override readonly name = holdingPool.name;
  #files: readonly string[] = [];

  constructor(options: PoolOptions) {
    super(options);
    // The base class has no option for the streams to which it copies the worker's output.
    Object.assign(this, { stdout: this.#holdingStream(), stderr: this.#holdingStream() });
  }

  override send(request: WorkerRequest): void {
    if (request.type === "run") this.#files = request.context.files.map(({ filepath }) => filepath);
    super.send(request);
  }

  #holdingStream(): Writable {
    return new Writable({
      write: (chunk: Buffer, _encoding, done): void => {
        const text = chunk.toString();
        if (held === undefined || ALWAYS_SHOWN.test(text)) process.stderr.write(text);
        else held.push({ files: this.#files, text });
        done();
      },
    });
  }
}

/** The option `pool`. Without `heldOutputReporter`, as under `--reporter`, it holds nothing. */
export const holdingPool: PoolRunnerInitializer = {
  name: "holding forks",
  createPoolWorker: (options) => new HoldingWorker(options),
};

/** Prints the output of the failed files, or of all files after an error that belongs to none, such as a worker's crash. */
export function heldOutputReporter(): Reporter {
  return {
    onInit: () => void (held = []),
    onTestRunEnd(modules, errors): void {
      const failed = new Set(modules.filter((module) => !module.ok()).map(({ moduleId }) => moduleId));
      for (const { files, text } of held?.splice(0) ?? []) {
        const isShown = errors.length > 0 || files.some((file) => failed.has(file));
        if (isShown) process.stderr.write(`\noutput | ${files.join(", ")}\n${text}`);
      }
    },
  };
}
