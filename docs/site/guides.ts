/** The README and docs/ as pages, and with them every file of the repository that they link to. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { codeBlock, writeMarkdown } from "./markdown.js";
import { escaped, Page } from "./page.js";

/** In the order of reading. A guide that is not named here is listed under "More". */
const GROUPS: Readonly<Record<string, string>> = {
  "The tree": "supervision pools clients failure-detection testing best-practices",
  Agreement: "log locks barriers elections store raft guarantees",
  Work: "tasks workstreams workflows handoff",
  Operating:
    "operating deploying dashboard inspector terminal telemetry log-events credentials security troubleshooting",
  Inside: "architecture machines protocol otp",
};

const PICTURE = /\.(?:svg|png|jpe?g|gif|webp)$/;

export class Guides {
  /** By their file. */
  readonly pages = new Map<string, Page>();
  readonly pictures = new Set<string>();
  readonly #root: string;
  readonly #links: { readonly from: string; readonly file: string; readonly anchor: string }[] = [];

  constructor(root: string) {
    this.#root = root;
    this.#add("README.md", "Start");
    for (const [group, names] of Object.entries(GROUPS))
      for (const name of names.split(" ")) this.#add(`docs/${name}.md`, group);
    for (const name of readdirSync(join(root, "docs"))) if (name.endsWith(".md")) this.#add(`docs/${name}`, "More");
    for (const file of ["benchmarks/RESULTS.md", "CHANGELOG.md", "CONTRIBUTING.md"]) this.#add(file, "More");
    // The map grows by what is linked meanwhile.
    for (const [file, page] of this.pages) this.#write(file, page);
  }

  get brokenLinks(): readonly string[] {
    const broken = this.#links.filter(({ file, anchor }) => {
      if (anchor === "" || !file.endsWith(".md")) return !this.pages.has(file) && !this.pictures.has(file);
      return this.pages.get(file)?.sections.some((section) => section.anchor === anchor) !== true;
    });
    return broken.map(({ from, file, anchor }) => `${from}: there is no ${file}${anchor && `#${anchor}`}`);
  }

  #add(file: string, group: string | null): void {
    if (this.pages.has(file) || file.startsWith("..") || !existsSync(join(this.#root, file))) return;
    if (PICTURE.test(file)) this.pictures.add(file);
    else
      this.pages.set(file, new Page(file === "README.md" ? "index.html" : `${file.replace(/\.md$/, "")}.html`, group));
  }

  #write(file: string, page: Page): void {
    const path = join(this.#root, file);
    const follow = (href: string): string => this.#follow(file, page, href);
    if (file.endsWith(".md")) return writeMarkdown(page, readFileSync(path, "utf8"), follow);
    page.heading(1, escaped(file));
    if (statSync(path).isFile()) return page.write(codeBlock(readFileSync(path, "utf8"), posix.extname(file).slice(1)));
    const names = readdirSync(path).filter((name) => name !== "node_modules" && !name.startsWith("."));
    writeMarkdown(page, names.map((name) => `- [${name}](${posix.basename(file)}/${name})`).join("\n"), follow);
  }

  #follow(from: string, page: Page, href: string): string {
    const [target = "", anchor = ""] = decodeURI(href).split("#");
    const file = target === "" ? from : posix.join(posix.dirname(from), target).replace(/\/$/, "");
    this.#add(file, null);
    this.#links.push({ from, file, anchor });
    return `${page.hrefTo(this.pages.get(file)?.path ?? file)}${anchor && `#${anchor}`}`;
  }
}
