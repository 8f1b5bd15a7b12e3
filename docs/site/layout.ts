/** What surrounds each page: search, navigation, table of contents. */
import { escaped, type Page } from "./page.js";

export function toDocument(page: Page, pages: readonly Page[]): string {
  const script = (name: string): string => `<script defer src="${page.hrefTo(`assets/${name}.js`)}"></script>`;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escaped(page.title)} · fractal-tree</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="${page.hrefTo("assets/site.css")}">
${script("search")}${page.html.includes('<pre class="mermaid">') ? script("mermaid") : ""}
<header>
<a href="${page.hrefTo("index.html")}">fractal-tree</a>
<div role="search"><input id="site-search" type="search" aria-label="Search" placeholder="Search guides and options ( / )" autocomplete="off"><div id="site-results" aria-live="polite"></div></div>
<a class="menu" href="#site-pages">Pages</a>
</header>
<main>${page.html}</main>
<nav id="site-pages" aria-label="Pages">${navigation(page, pages)}</nav>
<nav id="site-contents" aria-label="On this page">${contents(page)}</nav>
</html>
`;
}

function navigation(current: Page, pages: readonly Page[]): string {
  const link = (page: Page): string =>
    `<a href="${current.hrefTo(page.path)}"${page === current ? ' aria-current="page"' : ""}>${escaped(page.title.replace(/:.*|, and .*/, ""))}</a>`;
  const groups = new Set(pages.flatMap(({ group }) => group ?? []));
  return Array.from(
    groups,
    (name) =>
      `<b>${name}</b>${pages
        .filter(({ group }) => group === name)
        .map(link)
        .join("")}`,
  ).join("\n");
}

function contents({ sections }: Page): string {
  return sections
    .filter(({ depth }) => depth === 2 || depth === 3)
    .map(({ anchor, title, depth }) => `<a class="depth${depth}" href="#${anchor}">${escaped(title)}</a>`)
    .join("");
}
