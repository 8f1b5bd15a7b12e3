/** The README and docs/ as pages, and with them every file of the repository that they link to. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { listedPages } from "./listed-pages.js";
import { codeBlock, followLinks, writeMarkdown } from "./markdown.js";
import { packedFiles } from "./packed.js";
import { escaped, Page } from "./page.js";

/** Its lists are the navigation. Other pages are built and can be linked, but the navigation and the search leave them out. */
const INDEX = "docs/README.md";

/** A page's path in a code span, which is how the packed pages refer to those that the package leaves out. */
const NAMED_PAGE = /<code>(docs\/internals|docs\/[\w/-]+\.md|CONTRIBUTING\.md)<\/code>(?!<\/a>)/g;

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
    this.#add(INDEX, "Start");
    const index = this.pages.has(INDEX) ? readFileSync(join(root, INDEX), "utf8") : "";
    for (const { link, group } of listedPages(index)) this.#add(posix.join("docs", link), group);
    for (const name of readdirSync(join(root, "docs"))) if (name.endsWith(".md")) this.#add(`docs/${name}`, "More");
    for (const file of ["CHANGELOG.md", "CONTRIBUTING.md"]) this.#add(file, "More");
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

  /** Links from packed pages to files that the package leaves out, which are broken in the installed manual. */
  get unpackedLinks(): readonly string[] {
    const packed = packedFiles(this.#root);
    const isPacked = (file: string): boolean => packed.some((path) => path === file || path.startsWith(`${file}/`));
    const existing = this.#links.filter(({ file }) => this.pages.has(file) || this.pictures.has(file));
    const unpacked = existing.filter(({ from, file }) => packed.includes(from) && !isPacked(file));
    return unpacked.map(({ from, file }) => `${from}: ${file} is not in the package; name it in a code span instead`);
  }

  #add(file: string, group: string | null): void {
    if (this.pages.has(file) || file.startsWith("..") || !existsSync(join(this.#root, file))) return;
    if (PICTURE.test(file)) this.pictures.add(file);
    else {
      const path = file === "README.md" ? "index.html" : `${file.replace(/\.md$/, "")}.html`;
      this.pages.set(file, new Page(path, group));
    }
  }

  #write(file: string, page: Page): void {
    const path = join(this.#root, file);
    const follow = (href: string): string => this.#follow(file, page, href);
    const linked = (html: string): string => this.#linkNamedPages(file, page, followLinks(html, follow));
    if (file.endsWith(".md")) return writeMarkdown(page, readFileSync(path, "utf8"), linked);
    page.heading(1, escaped(file));
    if (statSync(path).isFile()) return page.write(codeBlock(readFileSync(path, "utf8"), posix.extname(file).slice(1)));
    const names = readdirSync(path).filter((name) => name !== "node_modules" && !name.startsWith("."));
    writeMarkdown(page, names.map((name) => `- [${name}](${posix.basename(file)}/${name})`).join("\n"), linked);
  }

  #linkNamedPages(from: string, page: Page, html: string): string {
    return html.replaceAll(NAMED_PAGE, (code, file: string) => {
      this.#add(file, null);
      const target = this.pages.get(file);
      if (target === undefined) this.#links.push({ from, file, anchor: "" });
      return target === undefined ? code : `<a href="${page.hrefTo(target.path)}">${code}</a>`;
    });
  }

  #follow(from: string, page: Page, href: string): string {
    const [target = "", anchor = ""] = decodeURI(href).split("#");
    const file = target === "" ? from : posix.join(posix.dirname(from), target).replace(/\/$/, "");
    this.#add(file, null);
    this.#links.push({ from, file, anchor });
    return `${page.hrefTo(this.pages.get(file)?.path ?? file)}${anchor && `#${anchor}`}`;
  }
}
