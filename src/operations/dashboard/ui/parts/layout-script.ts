/** Loads the script that lays out graphs and statecharts, which only some screens need. */
import { useEffect, useState } from "preact/hooks";
import type { Live } from "../api.js";
import type * as Layout from "../graph-layout.js";

export function useLayoutScript(): Live<typeof Layout> {
  return useScript("graph-layout.js");
}

/** Loads one of the page's further scripts. */
export function useScript<Script>(name: string): Live<Script> {
  const [script, setScript] = useState<Live<Script>>({});
  useEffect(() => {
    import(new URL(`?file=${name}`, import.meta.url).href).then(
      (value: Script) => setScript({ value }),
      () => setScript({ failure: { message: "The script that draws this could not be loaded: reload the page." } }),
    );
  }, [name]);
  return script;
}
