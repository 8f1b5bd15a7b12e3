/** Warns of a site's own handler for a type in `up`. It competes with the link, so head office would miss tasks unnoticed. */
import { whenAborted } from "../../base/async/abort.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Crew, CrewMember } from "../worker/task-crew.js";

interface LinkOfSite {
  /** Of the application's node. */
  readonly core: NodeCore;
  readonly link: string;
  /** Aborts when the link is closed. */
  readonly signal: AbortSignal;
}

/** Warns once for each type, whether its worker starts before or after the link. */
export function warnOfLocalHandlers({ core, link, signal }: LinkOfSite, crew: Crew, up: Iterable<string>): void {
  const unreported = new Set(up);
  const check = ({ types = [] }: CrewMember): void => {
    for (const type of types) {
      if (!unreported.delete(type)) continue;
      const problem = `this site has a handler for ${type}, so head office does not get the tasks that it takes`;
      const fields = { event: "tasks.linkBypassed", path: core.path, link, type };
      core.log.warn(fields, `${problem}: remove the handler, or remove the type from up in linkTasks`);
    }
  };
  for (const member of crew.members.values()) check(member);
  crew.workerListeners.add(check);
  whenAborted(signal, () => crew.workerListeners.delete(check));
}
