/** What the commands share that serve a page to browsers. */
import type { Listening } from "../dashboard.js";
import { InvalidOptionError } from "../base/errors.js";
import { textOf } from "../base/mishaps.js";
import { present } from "../operations/observe/params.js";
import { onAbort } from "../base/shared-listeners.js";
import { environment } from "./environment.js";
import { type Visit, VISIT_OPTIONS } from "./terminal/visit.js";
import { FLAG, type parseOptions, TEXT, TEXTS, UsageError, wholeNumber } from "./usage.js";

export const PAGE_HELP = `It runs until it is interrupted, and prints the link, which holds a random token.
A token of your own goes in FRACTAL_TREE_DASHBOARD_TOKEN, and is not printed.

  --port N             default: any free one
  --host ADDRESS       default: 127.0.0.1
  --origin URL         an address by which browsers reach it, other than localhost or an IP address; repeatable
  --payloads           shows inputs and results
  --hide FIELD         but not the values of this field; repeatable`;

export const PAGE_OPTIONS = { ...VISIT_OPTIONS, port: TEXT, host: TEXT, origin: TEXTS, payloads: FLAG, hide: TEXTS };

/** @throws UsageError */
export function pageOf(flags: ReturnType<typeof parseOptions<typeof PAGE_OPTIONS>>, usage: string) {
  const { host = "127.0.0.1", payloads = false, hide = [] } = flags;
  const token = environment("FRACTAL_TREE_DASHBOARD_TOKEN");
  return {
    address: { host, port: wholeNumber("port", flags.port, usage) ?? 0 },
    access: { ...present({ token, origins: flags.origin }), payloads: payloads && { hide } },
    /** Prints the link, and closes the server at the end of the visit. */
    async keepOpen(name: string, opening: Promise<Listening>, here: Visit): Promise<void> {
      await using server = await opening.catch((error: unknown) => {
        throw error instanceof InvalidOptionError
          ? error
          : new UsageError(`${textOf(error)}; give another --port or --host`, usage);
      });
      const url = token === undefined ? server.url : new URL("/", server.url).href;
      console.log(flags.json === true ? JSON.stringify({ url }) : `The ${name} of ${here.path} is at ${url}`);
      await untilOver(here);
    },
  };
}

function untilOver({ client, within: { signal } }: Visit): Promise<unknown> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(null);
    onAbort(signal, () => resolve(null));
    client.on("node.ended", resolve);
  });
}
