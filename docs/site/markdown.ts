/** Markdown and code as HTML. */
import highlighter from "highlight.js/lib/common";
import { Marked, type Tokens } from "marked";
import { escaped, type Page } from "./page.js";

const marked = new Marked({ renderer: { code: ({ text, lang = "" }) => codeBlock(text, lang) } });

export function codeBlock(code: string, language: string): string {
  if (language === "mermaid") return `<pre class="mermaid">${escaped(code)}</pre>\n`;
  const isKnown = highlighter.getLanguage(language) !== undefined;
  return `<pre tabindex="0"><code>${isKnown ? highlighter.highlight(code, { language }).value : escaped(code)}</code></pre>\n`;
}

export function toHtml(markdown: string): string {
  return marked.parse(markdown, { async: false });
}

/** `follow` gets each relative address, and returns what it is in the site. */
export function followLinks(html: string, follow: (href: string) => string): string {
  return html.replaceAll(/(?<=<(?:a|img) [^>]*?(?:href|src)=")(?!\w+:)[^"]+/g, follow);
}

/** `linked` gets the HTML of each block, and returns it with the site's links. */
export function writeMarkdown(page: Page, markdown: string, linked: (html: string) => string): void {
  for (const token of marked.lexer(markdown)) {
    if (token.type === "heading") {
      const { depth, text } = token as Tokens.Heading;
      page.heading(depth, linked(marked.parseInline(text, { async: false })));
    } else page.write(linked(marked.parser([token])));
  }
}
