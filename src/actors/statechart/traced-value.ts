/** A stand-in for a user's data, with which the library calls a function to see what it returns for any actor. */

/** The only key of a traced value. A result that has it has copied fields that cannot be known. */
export const ANY_FIELD = "\0any";

/** Ends a loop that follows a traced value's properties. */
const READS_MAX = 10_000;

/**
 * Returns a value that has every property and can be called. Its text says how it was reached, such as
 * `.context.email.toLowerCase()`.
 */
export function tracedValue(): unknown {
  let reads = 0;
  const at = (path: string): unknown =>
    new Proxy(() => {}, {
      apply: (_target, _self, args: readonly unknown[]) => at(`${path}(${args.map(textOfArgument).join()})`),
      ownKeys: () => [ANY_FIELD],
      getOwnPropertyDescriptor: () => ({ configurable: true, enumerable: true }),
      get: (_target, key) => {
        if (++reads > READS_MAX) throw new RangeError("the traced value was read too often");
        if (key === Symbol.toPrimitive) return () => path;
        return key === Symbol.iterator ? () => [].values() : at(`${path}.${String(key)}`);
      },
    });
  return at("");
}

/** A minifier changes the text of a function. */
function textOfArgument(argument: unknown): string {
  return typeof argument === "function" ? "" : String(argument);
}
