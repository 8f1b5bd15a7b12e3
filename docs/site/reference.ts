/** The API reference: a page for each entry of the package, with all that it exports and every type that these mention. */
import { type Declaration, type Documented, entryPoints, type TypesFile } from "./declarations.js";
import { toHtml } from "./markdown.js";
import { escaped, Page } from "./page.js";

const MENTIONED = "Types that these mention";
const KINDS = ["Functions", "Types", "Classes", "Constants", MENTIONED];

/** Comments, texts, and capitalized names: only the last may be types. */
const TOKEN = /(\/\*[\s\S]*?\*\/|"[^"\n]*"|\b[A-Z]\w+\b)/;
/** What XState infers for a machine fills many screens. */
const MACHINE_TYPE = /import\("xstate"\)\.StateMachine<.*/s;
const TAGS: Readonly<Record<string, string>> = {
  default: "Default",
  throws: "Throws",
  returns: "Returns",
  param: "Parameter",
};

interface Item {
  readonly declaration: Declaration;
  readonly name: string;
  readonly kind: string;
  readonly page: Page;
  readonly anchor: string;
}

export class Reference {
  readonly pages: Page[] = [];
  readonly #items: Item[] = [];
  /** Where links to a declaration lead. */
  readonly #homes = new Map<Declaration, Item>();

  constructor(root: string) {
    for (const [specifier, file] of entryPoints(root)) this.#addEntry(specifier, file);
    // The list grows by what is mentioned meanwhile.
    for (const item of this.#items) this.#addMentioned(item);
    for (const page of this.pages) for (const kind of KINDS) this.#writeKind(page, kind);
  }

  #addEntry(specifier: string, file: TypesFile): void {
    const page = new Page(`api/${specifier.split("/").at(-1)}.html`, "API");
    page.heading(1, specifier, "top");
    this.pages.push(page);
    for (const name of file.exported) {
      const declaration = file.find(name);
      if (declaration !== undefined) this.#add({ declaration, name, page, kind: declaration.kind });
    }
  }

  #add(given: Omit<Item, "anchor">): void {
    const { length } = this.#items.filter(({ name, page }) => page === given.page && name === given.name);
    const item = { ...given, anchor: length === 0 ? given.name : `${given.name}_${length}` };
    this.#items.push(item);
    if (!this.#homes.has(item.declaration)) this.#homes.set(item.declaration, item);
  }

  #addMentioned({ declaration: from, page }: Item): void {
    for (const name of [from, ...from.members].flatMap(tokensOf)) {
      const declaration = from.file.find(name);
      if (declaration !== undefined && !this.#homes.has(declaration))
        this.#add({ declaration, name, page, kind: MENTIONED });
    }
  }

  #writeKind(page: Page, kind: string): void {
    const items = this.#items.filter((item) => item.page === page && item.kind === kind);
    if (items.length > 0) page.heading(2, kind);
    for (const item of items.toSorted((one, other) => one.name.localeCompare(other.name))) this.#write(item);
  }

  #write({ declaration, name, page, anchor }: Item): void {
    page.heading(3, name, anchor);
    page.write(this.#describe(page, declaration.file, declaration));
    for (const { file, members } of withAncestors(declaration)) {
      for (const member of members) {
        const id = page.section(`${anchor}.${member.name}`, { title: `${name}.${member.name}`, depth: 4 });
        page.write(`<div class="member" id="${escaped(id)}">${this.#describe(page, file, member)}</div>\n`);
      }
    }
  }

  #describe(page: Page, file: TypesFile, documented: Documented): string {
    const tokens = tokensOf(documented).map((token) => {
      const declaration = file.find(token);
      const home = declaration === undefined || declaration === documented ? undefined : this.#homes.get(declaration);
      if (home !== undefined) return `<a href="${page.hrefTo(home.page.path)}#${home.anchor}">${token}</a>`;
      return token.startsWith("/*") ? `<span class="hljs-comment">${escaped(token)}</span>` : escaped(token);
    });
    return `<pre class="signature"><code>${tokens.join("")}</code></pre>\n${toHtml(withTags(documented.doc))}`;
  }
}

function tokensOf({ signature }: Documented): readonly string[] {
  return signature.replace(MACHINE_TYPE, "StateMachine").split(TOKEN);
}

/** Options that an interface inherits whole are listed with it. Those by `Pick` and `Omit` are one link away. */
function withAncestors(declaration: Declaration): readonly Declaration[] {
  if (!declaration.signature.startsWith("interface")) return [declaration];
  const heritage = declaration.signature.replaceAll(/Partial<(\w+)>|<[^<>]*>/g, "$1").split(" extends ")[1] ?? "";
  return [
    declaration,
    ...heritage
      .split(", ")
      .flatMap((name) => declaration.file.find(name) ?? [])
      .flatMap(withAncestors),
  ];
}

function withTags(doc: string): string {
  return doc.replaceAll(/(?:^|\s)@(default|throws|returns|param|example)\b/g, (_, tag: string) =>
    tag in TAGS ? `\n\n**${TAGS[tag]}:**` : "\n",
  );
}
