/** One page of the site while it is written: its HTML, its anchors, and its text for the search. */
import { posix } from "node:path";

export interface Section {
  readonly anchor: string;
  readonly title: string;
  /** As of a heading; from 4 on it is not in the table of contents. */
  readonly depth: number;
  text: string;
}

export class Page {
  /** Below the site's folder. */
  readonly path: string;
  /** Under which heading the navigation lists it; null for nowhere. */
  readonly group: string | null;
  readonly sections: Section[] = [];
  html = "";
  readonly #taken = new Map<string, number>();

  constructor(path: string, group: string | null) {
    this.path = path;
    this.group = group;
  }

  get title(): string {
    return this.sections[0]?.title ?? this.path;
  }

  /** Begins a section. Returns its anchor, which is numbered as on GitHub if the wanted one is taken. */
  section(wanted: string, { title, depth }: Pick<Section, "title" | "depth">): string {
    const count = this.#taken.get(wanted) ?? 0;
    this.#taken.set(wanted, count + 1);
    const anchor = count === 0 ? wanted : `${wanted}-${count}`;
    this.sections.push({ anchor, title, depth, text: "" });
    return anchor;
  }

  heading(depth: number, html: string, wanted = slugOf(plain(html))): void {
    const anchor = this.section(wanted, { title: plain(html), depth });
    this.html += `<h${depth} id="${anchor}">${html}<a class="anchor" href="#${anchor}" aria-label="Link to this section">#</a></h${depth}>\n`;
  }

  write(html: string): void {
    this.html += html;
    const section = this.sections.at(-1);
    if (section !== undefined) section.text += ` ${plain(html)}`;
  }

  /** All addresses are relative: the site works from a folder and under any path. */
  hrefTo(path: string): string {
    return posix.relative(posix.dirname(this.path), path);
  }
}

const ENTITIES: Readonly<Record<string, string>> = { lt: "<", gt: ">", amp: "&", quot: '"', "#39": "'", "#x27": "'" };

function plain(html: string): string {
  const text = html.replaceAll(/<[^>]*>/g, "").replaceAll(/&(#?\w+);/g, (all, name: string) => ENTITIES[name] ?? all);
  return text.replaceAll(/\s+/g, " ").trim();
}

function slugOf(title: string): string {
  return title
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}

export function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");
}
