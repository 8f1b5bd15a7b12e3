/** All that a screen shows is named in the URL's fragment, `#/screen/id?name=value`, so that every view has a link. */
import { signal } from "@preact/signals";

/** Empty values are left out. */
type Query = Readonly<Record<string, string | undefined>>;

export interface Route {
  readonly screen: string;
  readonly id: string;
  readonly query: Query;
}

export const route = signal(read());
addEventListener("hashchange", () => (route.value = read()));

export function href(screen: string, id = "", query: Query = {}): string {
  const search = new URLSearchParams(Object.entries(query).flatMap(([name, value]) => (value ? [[name, value]] : [])));
  return `#/${screen}${id && `/${encodeURIComponent(id)}`}${search.size > 0 ? `?${search}` : ""}`;
}

/** Changes some names of the query, without a new entry in the browser's history. */
export function setQuery(changes: Query): void {
  const { screen, id, query } = route.peek();
  history.replaceState(null, "", href(screen, id, { ...query, ...changes }));
  route.value = read();
}

function read(): Route {
  const [, screen = "", id = "", search] = /^#\/([^/?]*)\/?([^?]*)(.*)/.exec(location.hash) ?? [];
  return { screen, id: decoded(id), query: Object.fromEntries(new URLSearchParams(search)) };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
