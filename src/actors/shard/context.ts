/** What the parts of one shard's runtime share. */
import { textOf } from "../../base/mishaps.js";
import { sleep } from "../../base/async/sleep.js";
import type { FilterMarks } from "../filters/filter-marks.js";
import type { Surroundings } from "./residents/activation.js";
import type { HistoryRecorder } from "./history/history-recorder.js";
import type { MemoryBudget } from "./residents/memory-budget.js";
import type { InvocationHost } from "./invocations/invocation-host.js";
import type { PostSource, ShardEnd, ShardObserver, ShardOptions } from "./ports.js";
import type { Streams } from "./streams/streams.js";
import type { Tracing } from "./tracing.js";
import type { WindDown } from "./invocations/wind-down.js";

export interface ShardContext extends Surroundings, Pick<ShardOptions, "store" | "clock" | "random" | "newerEvents"> {
  readonly logger: ShardOptions["logger"];
  readonly revealPayloads: boolean;
  readonly logCrashReports: boolean;
  readonly observer: ShardObserver;
  readonly budget: MemoryBudget;
  readonly host: InvocationHost;
  readonly windDown: WindDown;
  readonly streams: Streams;
  readonly filterMarks: FilterMarks;
  /** Undefined if the storage takes no posts. */
  readonly posts: PostSource | undefined;
  /** Undefined if the node has no telemetry. */
  readonly tracing: Tracing | undefined;
  /** Undefined if the kind keeps no history. */
  readonly recorder: HistoryRecorder | undefined;
  /** Aborts when the shard has ended. */
  readonly signal: AbortSignal;
  /** As `signal.aborted`, which is too slow to read for each event. */
  hasEnded: boolean;
  end(cause: ShardEnd["cause"], reason: string): void;
}

/** The delays between the attempts of a read or write that had no effect. After the last one, the shard ends. */
export const STORAGE_RETRY_DELAYS_MS: readonly number[] = [50, 200, 800];

/** Reads from the storage. Resolves with null if the shard has ended, or ends because the read keeps failing. */
export async function readStorage<Value>(context: ShardContext, read: () => Promise<Value>): Promise<Value | null> {
  for (let attempt = 0; !context.hasEnded; attempt++) {
    try {
      const value = await read();
      return context.hasEnded ? null : value;
    } catch (thrown) {
      const delayMs = STORAGE_RETRY_DELAYS_MS[attempt];
      if (delayMs === undefined) context.end("failed", `the storage cannot be read: ${textOf(thrown)}`);
      else await sleep(context.clock, delayMs, context.signal);
    }
  }
  return null;
}

export function wholeNowMs({ clock }: Pick<ShardContext, "clock">): number {
  return Math.floor(clock.wallNow());
}
