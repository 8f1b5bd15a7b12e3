/** The types by which the compiler checks `variable()`, `resultOf()` and `item()` in a declared workflow. */
import type { Reference } from "../../../machines/workflows/references.js";

declare const VALUE: unique symbol;

declare const ABSENT: unique symbol;

/**
 * A reference to a value of this type. At run time it is a plain `Reference`. `Absent` is what the reference gives for
 * a step that was skipped or has failed: `null` for a result, and `never` for anything else.
 */
export interface TypedReference<Value, Absent = null> extends Reference {
  readonly [VALUE]: Value;
  readonly [ABSENT]: Absent;
}

/** Objects that are kept whole, and have no parts to refer to. */
type Whole = Date | Uint8Array;

/**
 * A value of this type in which any part may be a reference to a value of that part's type. With `MayLackResults`, only
 * a part that can be `null` may refer to a step's result.
 */
export type Template<Value, MayLackResults = false> = unknown extends Value
  ? unknown
  :
      | TypedReference<Value, MayLackResults extends true ? Extract<Value, null> : null>
      | (Value extends Whole
          ? Value
          : Value extends object
            ? { readonly [Key in keyof Value]: Template<Value[Key], MayLackResults> }
            : Value);

/** A reference to something that is missing is filled in with null. */
type Filled<Value> = Value extends void ? null : Value;

type KeyOf<Value> = Value extends readonly unknown[]
  ? number
  : Value extends Whole
    ? never
    : Value extends object
      ? keyof Value & (string | number)
      : never;

type Part<Value, Key> = Value extends readonly (infer Element)[]
  ? Filled<Element>
  : Value extends object
    ? Key extends keyof Value
      ? Filled<Value[Key]>
      : null
    : null;

/** The type at a path into a value. */
type At<Value, Path> = Path extends readonly [infer Key, ...infer Rest] ? At<Part<Value, Key>, Rest> : Value;

/** Makes a reference from a path of up to five keys into `Root`. A key that does not exist does not compile. */
export interface Select<Root, Absent = never> {
  <A extends KeyOf<Root>>(a: A): TypedReference<At<Root, [A]>, Absent>;
  <A extends KeyOf<Root>, B extends KeyOf<At<Root, [A]>>>(a: A, b: B): TypedReference<At<Root, [A, B]>, Absent>;
  <A extends KeyOf<Root>, B extends KeyOf<At<Root, [A]>>, C extends KeyOf<At<Root, [A, B]>>>(
    a: A,
    b: B,
    c: C,
  ): TypedReference<At<Root, [A, B, C]>, Absent>;
  <
    A extends KeyOf<Root>,
    B extends KeyOf<At<Root, [A]>>,
    C extends KeyOf<At<Root, [A, B]>>,
    D extends KeyOf<At<Root, [A, B, C]>>,
  >(
    a: A,
    b: B,
    c: C,
    d: D,
  ): TypedReference<At<Root, [A, B, C, D]>, Absent>;
  <
    A extends KeyOf<Root>,
    B extends KeyOf<At<Root, [A]>>,
    C extends KeyOf<At<Root, [A, B]>>,
    D extends KeyOf<At<Root, [A, B, C]>>,
    E extends KeyOf<At<Root, [A, B, C, D]>>,
  >(
    a: A,
    b: B,
    c: C,
    d: D,
    e: E,
  ): TypedReference<At<Root, [A, B, C, D, E]>, Absent>;
}

/** As `Select`; without a key it refers to the whole value. */
export interface SelectWhole<Root> extends Select<Root> {
  (): TypedReference<Filled<Root>, never>;
}

/** What the fields of a declared step can refer to. */
export interface References<Variables, Results> {
  /** A field of the run's input, or a part of one. */
  readonly variable: Select<Variables>;
  /** The result of an earlier step, or a part of it. That step becomes a dependency. In a step with a `trigger`, it may be `null`. */
  readonly resultOf: Select<Results, null>;
}
