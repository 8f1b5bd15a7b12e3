/**
 * Makes `instanceof` work between copies of this package, as when a framework bundles each route by itself. The keys name
 * the classes, because a minifier changes their own names. It stands here so that the browser's client can use it too.
 */
export function brandClasses(classes: Readonly<Record<string, { readonly prototype: object }>>): void {
  for (const [name, branded] of Object.entries(classes)) {
    const brand = Symbol.for(`fractal-tree.${name}`);
    Object.defineProperty(branded.prototype, brand, { value: true });
    Object.defineProperty(branded, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        // A user's subclass inherits this method.
        if (this !== branded) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === "object" && value !== null && brand in value;
      },
    });
  }
}
