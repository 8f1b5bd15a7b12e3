/** Children in worker threads of this process. */
import { fileURLToPath } from "node:url";
import { Worker, type WorkerOptions } from "node:worker_threads";
import { LOG_PORT, relayLines } from "../base/logging/thread-lines.js";
import { codeOf, textOf } from "../base/mishaps.js";
import { noteBoots, threadBoots } from "../tree/supervision/boots.js";
import { copyForChild, TO_THREAD } from "./child-values.js";
import { environment, known, optionsOf, strings } from "./program-options.js";
import { programUrl } from "./program-url.js";
import { type RawExit, type SeparateChild, startSeparate } from "./separate-child.js";
import { tolerateClosedOutput } from "./standard-streams.js";
import { THREAD_MARK } from "../tree/supervision/starter-mark.js";
import type { StartContext, Starter } from "../tree/supervision/starter.js";

/** Those of Node's `Worker`, megabytes. */
export interface WorkerLimits {
  readonly maxOldGenerationSizeMb?: number;
  readonly maxYoungGenerationSizeMb?: number;
  readonly codeRangeSizeMb?: number;
  readonly stackSizeMb?: number;
}

export interface WorkerThreadOptions {
  /** Structured clone handed to the child's `runChild` as `data`. @default undefined */
  readonly data?: unknown;
  /** Appended to the worker's `process.argv`. @default [] */
  readonly argv?: readonly string[];
  /** Node options of the worker. @default those of this process */
  readonly execArgv?: readonly string[];
  /** Added to this process's environment. @default {} */
  readonly env?: Readonly<Record<string, string>>;
  /** Limits of the worker's memory; a worker that exceeds them ends. @default Node's */
  readonly resourceLimits?: WorkerLimits;
}

/**
 * Starts children as worker threads that run the module at `url`, which calls `runChild`. Worker threads die with this
 * process. The module is JavaScript: Node 20 does not give worker threads the loaders of their process, such as tsx.
 *
 * @throws InvalidOptionError
 */
export function workerThread(url: URL | string, options: WorkerThreadOptions = {}): Starter {
  const moduleUrl = programUrl("url", url);
  const program = fileURLToPath(moduleUrl);
  known(optionsOf("workerThread", options), ["data", "argv", "execArgv", "env", "resourceLimits"]);
  const { execArgv, env = {}, resourceLimits } = options;
  const data = copyForChild("data", options.data, TO_THREAD);
  const argv = strings("argv", options.argv ?? []);
  environment("env", env);
  const given = {
    argv,
    ...(execArgv === undefined ? {} : { execArgv: strings("execArgv", execArgv) }),
    ...(resourceLimits === undefined ? {} : { resourceLimits }),
  };
  return {
    start: async (context) => {
      context.signal.throwIfAborted();
      copyForChild("args", context.args, TO_THREAD);
      const worker = startThread(moduleUrl, { ...given, env: environment("env", env) });
      return startSeparate(asSeparate(worker), telling(context, worker), { program, data, outlivesParent: false });
    },
  };
}

function startThread(moduleUrl: URL, options: WorkerOptions): Worker {
  const relay = relayLines();
  const workerData = { mark: THREAD_MARK, [LOG_PORT]: relay?.logPort };
  try {
    const worker = new Worker(moduleUrl, { ...options, workerData, transferList: relay ? [relay.logPort] : [] });
    worker.once("exit", () => relay?.close());
    tolerateClosedOutput(worker);
    return worker;
  } catch (error) {
    relay?.close();
    throw error;
  }
}

/** The nodes of a thread end with this process, too, whose starter is told of them. */
function telling(context: StartContext, worker: Worker): StartContext {
  const own: string[] = [];
  worker.once("exit", () => {
    for (const boot of own) threadBoots.delete(boot);
  });
  const booted = (boots: readonly string[]): void => {
    for (const boot of boots) {
      own.push(boot);
      threadBoots.add(boot);
    }
    noteBoots(boots);
    context.booted(boots);
  };
  return { ...context, booted };
}

function asSeparate(worker: Worker): SeparateChild {
  let detail = "";
  let error: unknown;
  worker.on("error", (thrown: unknown) => {
    detail = textOf(thrown);
    error = thrown;
  });
  const kill = (): void => {
    detail ||= "terminated";
    void worker.terminate();
  };
  return {
    info: undefined,
    gone: new Promise<RawExit>((resolve) =>
      worker.once("exit", (code) => resolve({ code, detail, reasonCode: codeOf(error), error })),
    ),
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, no window
    post: (message) => worker.postMessage(message),
    listen: (listener) => {
      worker.on("message", listener);
      return () => void worker.off("message", listener);
    },
    terminate: kill,
    kill,
    release: () => worker.unref(),
  };
}
