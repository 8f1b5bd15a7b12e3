/** Lets the compiler check both sides of an ask. Nothing here exists at run time, and users can import only `ReplyTo`. */

/**
 * Where the answer to an event goes. Declare it in the event's type, as in `{ type: "claim"; replyTo: ReplyTo<Verdict> }`.
 * `ask` fills it in, and `reply` takes it. It is a plain string, so a context can keep it for a later step.
 */
export type ReplyTo<Answer> = string & {
  /** Never set. With both members, it passes for no `ReplyTo` of a wider or narrower answer. */
  readonly "~answer"?: { readonly answer: Answer; readonly give: (answer: Answer) => void } | undefined;
};

/** Those of the events that have a `replyTo`, as an asker writes them: without it. */
export type QuestionIn<Event> = Event extends unknown
  ? "replyTo" extends keyof Event
    ? { [Key in keyof Event as Exclude<Key, "replyTo">]: Event[Key] }
    : never
  : never;

/** The answer to the event of this type. */
export type AnswerTo<Event, Type> = Event extends { readonly type: infer Own; readonly replyTo?: infer To }
  ? [Type & Own] extends [never]
    ? never
    : AnswerAt<NonNullable<To>>
  : never;

type AnswerAt<To> = "~answer" extends keyof To
  ? NonNullable<To["~answer"]> extends { readonly answer: infer Answer }
    ? Answer
    : never
  : unknown;
