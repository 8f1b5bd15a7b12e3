import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { inject } from "vitest";

/** The copy of a file in `programs` that imports the bundled package. */
export function programUrl(name: string): URL {
  return pathToFileURL(join(inject("programs"), "test/processes/programs", name));
}

/** The compiled copy of a module in `src/processes`, for a program that must not pay for a TypeScript loader. */
export function moduleUrl(name: string): URL {
  return pathToFileURL(join(inject("programs"), "src/processes", name));
}
