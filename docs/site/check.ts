/** `npx tsx docs/site/check.ts [PAGE…]` checks the examples and links of the given pages, or of all. Build first. */
import { join, relative, sep } from "node:path";
import { manualPages } from "./code-blocks.js";
import { Guides } from "./guides.js";
import { typeErrorsIn } from "./type-check.js";

const ROOT = join(import.meta.dirname, "../..");

const given = process.argv.slice(2).map((page) => relative(ROOT, page).replaceAll(sep, "/"));
const pages = given.length > 0 ? given : manualPages(ROOT);
const { brokenLinks, unpackedLinks } = new Guides(ROOT);
const links = [...brokenLinks, ...unpackedLinks].filter((link) => pages.some((page) => link.startsWith(`${page}:`)));
const problems = [...typeErrorsIn(pages), ...links];
for (const problem of problems) console.error(problem);
console.log(`pages: ${pages.length}, problems: ${problems.length}`);
if (problems.length > 0) process.exitCode = 1;
