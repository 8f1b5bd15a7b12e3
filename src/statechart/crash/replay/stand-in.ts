/** Takes the place of an object or function that a crash report lacks, and tells when a replay depends on it. */

/** What formatting an error reads. The known name and message answer all of it. */
const READ_OF_ERRORS: ReadonlySet<PropertyKey> = new Set(["toString", Symbol.toPrimitive]);

/** Has the known fields, and calls `onUse` at any other use. An actor also takes events, and drops them. */
export function standIn(what: string, fields: object, onUse: (member?: string) => void): object {
  const target: object = what === "function" ? ignore.bind(null) : what === "error" ? new Error() : {};
  Object.defineProperties(target, Object.getOwnPropertyDescriptors(fields));
  if (what === "actor") Object.assign(target, { send: ignore, sessionId: "" });
  const isKnown = (key: PropertyKey): boolean =>
    Object.hasOwn(target, key) || (what === "error" && READ_OF_ERRORS.has(key));
  const trapOf =
    (name: keyof typeof Reflect) =>
    (...args: [object, PropertyKey]): unknown => {
      const [, key] = args;
      if (name !== "get" || !isKnown(key)) onUse(typeof key === "string" ? key : undefined);
      return (Reflect[name] as (...all: unknown[]) => unknown)(...args);
    };
  const names = Object.getOwnPropertyNames(Reflect) as (keyof typeof Reflect)[];
  return new Proxy(target, Object.fromEntries(names.map((name) => [name, trapOf(name)])));
}

function ignore(): void {}
