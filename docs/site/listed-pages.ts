/** Reads the groups of the site's navigation from the manual's index, so that the two cannot differ. */

export interface ListedPage {
  /** Relative to the index. */
  readonly link: string;
  readonly group: string;
}

/** An item of a list, with its indented further lines. */
const ITEM = /^(?:-|\d+\.) .*(?:\n +.*)*/gm;
const LABEL = /^- \*\*(.+?):\*\*/;
const LINK = /(?<=\]\()[^)#]+\.md(?=[)#])/g;

/** Returns the pages that the index's lists link to, in order. A group is a section, or an item with a bold label. */
export function listedPages(index: string): readonly ListedPage[] {
  const [, ...sections] = index.split(/^## /m);
  return sections.flatMap((section) => {
    const heading = section.slice(0, section.indexOf("\n"));
    return (section.match(ITEM) ?? []).flatMap((item) => {
      const label = LABEL.exec(item)?.[1]?.replaceAll("`", "");
      const group = label === undefined ? heading : `${heading}: ${label}`;
      return (item.match(LINK) ?? []).map((link) => ({ link, group }));
    });
  });
}
