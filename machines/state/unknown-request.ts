import type { Refusal } from "./log-machine.js";

/**
 * Rejects a request that only a later release knows. Call it in the `default` of the `switch` over a service's requests,
 * before anything that the request names is looked up. Its first parameter is `never`, so a forgotten case does not compile.
 */
export function unknownRequest(_request: never, subject: string): { readonly refusal: Refusal } {
  const message = `the root does not know this request about ${subject}: upgrade the root`;
  return { refusal: { code: "ROOT_TOO_OLD", message } };
}
