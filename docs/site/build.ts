/** `npm run docs:site` writes the documentation site to `.site`. With `-- --strict` a broken link makes it exit with 1. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { writeSite } from "./site.js";

const folder = join(import.meta.dirname, "../../.site");
rmSync(folder, { recursive: true, force: true });
const { pages, brokenLinks } = writeSite(folder);
for (const link of brokenLinks) console.error(link);
console.log(`${pages} pages: open ${join(folder, "index.html")}`);
if (brokenLinks.length > 0 && process.argv.includes("--strict")) process.exitCode = 1;
