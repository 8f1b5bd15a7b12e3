/** Loads the script that lays out graphs and statecharts, which only some screens need. */
import { useEffect, useState } from "preact/hooks";
import type { Live } from "../api.js";
import type * as Layout from "../graph-layout.js";

export function useLayoutScript(): Live<typeof Layout> {
  const [layout, setLayout] = useState<Live<typeof Layout>>({});
  useEffect(() => {
    import(new URL("?file=graph-layout.js", import.meta.url).href).then(
      (value: typeof Layout) => setLayout({ value }),
      () => setLayout({ failure: { message: "The script that draws this could not be loaded: reload the page." } }),
    );
  }, []);
  return layout;
}
