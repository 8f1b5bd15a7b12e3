/** Workstreams in virtual time: the root opens groups, and shop.a works. */
import { workstreams } from "../../src/services.js";
import { hostedTree } from "../coordination/kit.js";
import { all, type Run, streamsOf } from "./kit.js";

type TreeOptions = Parameters<typeof hostedTree>[0];

const DAY_MS = 86_400_000;

/** Time passes for as long as the test's body waits. */
export async function inVirtualTime(
  body: (tree: Awaited<ReturnType<typeof virtualTree>>) => Promise<void>,
  options?: TreeOptions,
): Promise<void> {
  const tree = await virtualTree(options);
  await tree.world.settle(body(tree), DAY_MS);
}

async function virtualTree(hosting?: TreeOptions) {
  const tree = await hostedTree(hosting);
  const run: Run = async (handlers, options, work) => {
    await workstreams(tree.a).work(handlers, work);
    return workstreams(tree.shop).open("g", { streams: streamsOf(handlers), ...options });
  };
  const pause = (ms: number) => new Promise<void>((resolve) => void tree.world.clock.setTimeout(resolve, ms));
  /** The events that begin so, each as "second what stream". */
  const story = async (beginning: string): Promise<readonly string[]> => {
    const events = await all((await workstreams(tree.shop).get("g")).events());
    const told = events.filter(({ what }) => what.startsWith(beginning));
    return told.map(({ atMs, what, stream }) =>
      `${Math.round((atMs - (events[0]?.atMs ?? 0)) / 1_000)} ${what} ${stream ?? ""}`.trim(),
    );
  };
  return { ...tree, run, pause, story };
}
