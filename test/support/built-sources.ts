/** A Vite plugin that gives tests the built modules in `dist/modules` when they import from `src` or `machines`. */
import { existsSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { Plugin } from "vitest/config";
import { withSlashes } from "./platform.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** The dashboard's page is bundled, so `dist/modules` does not have its modules. */
const BUILT = /^(?:machines|src)\/(?!operations\/dashboard\/ui\/).*\.js$/;

/**
 * Node loads the built modules itself, which makes loading and running them much faster than through Vite. With
 * `"bundle"`, the public entry points are those that users get, and other modules are a second copy.
 */
export function builtSources(entryPoints: "modules" | "bundle" = "modules"): Plugin {
  return {
    name: "built-sources",
    enforce: "pre",
    resolveId(specifier, importer) {
      if (importer === undefined || !specifier.startsWith(".")) return null;
      const file = withSlashes(relative(ROOT, resolve(dirname(importer), specifier)));
      const bundled = join(ROOT, "dist", file);
      if (entryPoints === "bundle" && BUILT.test(file) && existsSync(bundled)) return withSlashes(bundled);
      return BUILT.test(file) ? withSlashes(join(ROOT, "dist/modules", file)) : null;
    },
  };
}
