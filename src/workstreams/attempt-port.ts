/** What the parts of one attempt share. */
import type { AnswerTo, FieldsOf, GroupSettings, RequestType } from "../../machines/workstreams/requests.js";
import type { Clock } from "../base/time/clock.js";
import type { Until, Within } from "./line.js";

export interface AttemptPort {
  /** Of the stream. */
  readonly id: string;
  readonly settings: GroupSettings;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** As that of `signal`, and right also after a stall, before any timer has run. */
  readonly throwIfAborted: () => void;
  /** Proposes with the attempt's token, under its lease. */
  readonly say: <Type extends Extract<RequestType, `attempt.${string}`>>(
    type: Type,
    fields: Omit<FieldsOf<Type>, "token">,
    until?: Until,
  ) => Promise<AnswerTo<Type>>;
  readonly within: Within;
}
