/** The program of the demo's orchestrator. Its first process stops in the middle of a step, to be killed there. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createNode, runChild } from "../../../index.js";
import { textOf } from "../../../base/mishaps.js";
import { type Executors, type StepContext, workflows } from "../../../workflows.js";
import { type ListedFile, listFiles } from "../demo/files.js";
import { digestAll } from "./digest.js";
import { effectOf, type Setting, stateOf, type Told } from "./plan.js";

const filesOf = ({ previousResults }: StepContext) => previousResults[0]?.result as readonly ListedFile[];

await runChild(({ path, transport, generation, data }) => {
  const setting = data as Setting;
  const { folder } = setting;
  const node = createNode({ path, transport, logger: "silent" });
  const tell = (text: string, cue?: Told["cue"]): void => node.report({ text, cue, pid: process.pid });
  const executors: Executors = {
    list: ({ signal }) => listFiles(folder, signal),
    digest: async (context) => {
      const [files, { signal }] = [filesOf(context), context];
      if (generation > 1) return digestAll(folder, files, signal);
      await digestAll(folder, files.slice(0, files.length / 2), signal);
      tell(`digest: half of ${files.length} files are read`, "halfway");
      return once(signal, "abort");
    },
    measure: (context) => {
      if (context.attempt === 1) throw new Error("the first attempt fails, to show a retry");
      return filesOf(context).reduce((sum, { bytes }) => sum + bytes, 0);
    },
    notes: () => readFile(join(folder, `${setting.schema}.notes`), "utf8"),
    report: ({ previousResults: [digest, measure] }) => ({ sha256: digest?.result, bytes: measure?.result }),
  };
  const flows = workflows(node, { state: stateOf(node, setting), pollMs: 50, drainMs: 0, valueBytesMax: 2 ** 25 });
  for (const [type, executor] of Object.entries(executors)) {
    flows.register(type, async (context) => {
      await node.until("SYNCHRONIZED");
      tell(
        `${type}: attempt ${context.attempt} begins in process ${process.pid}`,
        generation > 1 ? "resumed" : undefined,
      );
      context.write(effectOf(setting, type));
      try {
        return await executor(context);
      } catch (error) {
        tell(`${type}: ${textOf(error)}`);
        throw error;
      }
    });
  }
  return node;
});
