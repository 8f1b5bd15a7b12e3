/** A node answers `drain` at once. A script that stops the node next must first know that the accepted calls have ended. */
import { sleep } from "../../base/async/sleep.js";
import { WrongStateError } from "../../base/errors.js";
import { drainEnd, NOT_SUPERVISED } from "../../inspection/operating/actions.js";
import { type NodeDetail, nodeOperations } from "../../inspection/operating/node-operations.js";
import { NODE_ACTIONS } from "./nodes.js";
import type { Action, Source } from "./source.js";

const POLL_MS = 100;
const BEGIN = NODE_ACTIONS["node.drain"];

/** As `node.drain`, but it ends with the node's last call, and accepts a node that drains already. */
export const drainAndWait: Action<typeof BEGIN.params> = {
  ...BEGIN,
  async run(source, params, who) {
    const { path } = params;
    await BEGIN.run(source, params, who).catch(async (error: unknown) => {
      if (!(error instanceof WrongStateError) || !(await detailOf(source, path)).draining) throw error;
    });
    const { whyNot } = await untilDrained(source, path);
    const until = drainEnd(whyNot.restart !== NOT_SUPERVISED);
    return { effect: `${path}: it has finished its calls, and refuses new ones ${until}` };
  },
};

/** A node whose actors still finish their promises does not report `draining` yet. */
async function untilDrained(source: Source, path: string): Promise<NodeDetail> {
  let hasBegun = false;
  for (;;) {
    const detail = await detailOf(source, path);
    const { draining, totals } = detail;
    const left = totals.running + totals.queued;
    if (draining && left === 0) return detail;
    if (hasBegun && !draining)
      throw new WrongStateError(`${path} was restarted during its drain, and takes calls again`);
    hasBegun = draining;
    source.onWaiting?.(
      draining
        ? `${path} is draining, and calls are still running (${left} left); repeat the command to wait for them`
        : `${path} lets its actors' promises finish before it drains`,
    );
    await sleep(source.endpoint.clock, POLL_MS, source.within.signal);
  }
}

function detailOf({ endpoint, within }: Source, path: string): Promise<NodeDetail> {
  return endpoint.call(path, nodeOperations.detail, undefined, within);
}
