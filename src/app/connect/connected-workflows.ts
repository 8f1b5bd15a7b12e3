/** `workflows` of `connectApp`. The code that decides about runs is loaded by the first call. */
import { InvalidOptionError } from "../../base/errors.js";
import { isDeclaredWorkflow } from "../../workflows/declarations/builder.js";
import { typedWrites } from "../../workflows/declarations/typed-runs.js";
import type { ConnectedWorkflows } from "./api.js";
import type { Writer } from "./writer.js";

type Writes = Pick<ConnectedWorkflows, "start" | "signal">;

export function connectedWorkflows(writer: Writer): ConnectedWorkflows {
  let loading: Promise<Writes> | undefined;
  const load = (): Promise<Writes> =>
    (loading ??= import("./run-writes.js").then(({ runWrites }) => runWrites(writer)));
  const writes: Writes = {
    start: async (...args) => (await load()).start(...args),
    signal: async (...args) => (await load()).signal(...args),
  };
  return {
    start: (...args) => writer.call(() => writes.start(...args)),
    signal: (...args) => writer.call(() => writes.signal(...args)),
    of(workflow) {
      if (!isDeclaredWorkflow(workflow))
        throw new InvalidOptionError("workflow", workflow, "a declaration that ends in returns() or build()");
      const typed = typedWrites(writes, workflow, () => workflow.definition);
      return {
        start: (...args) => writer.call(() => typed.start(...args)),
        signal: (id, name, ...rest) => writer.call(() => typed.signal(id, name, ...rest)),
      };
    },
  };
}
