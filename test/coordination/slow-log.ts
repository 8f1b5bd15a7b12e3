import { memoryLog } from "../../src/index.js";
import type { Log, LogReader, OpenLog } from "../../src/log/log.js";
import type { World } from "../tree/node/kit.js";

/** What is decided counts after that time. */
export function slowLog(world: World, answerMs: () => number): Log {
  const log = memoryLog({ clock: world.clock });
  const open = (name: string, reader: LogReader): OpenLog => {
    const opened = log.open(name, reader);
    return {
      append: (record) => void world.clock.setTimeout(() => opened.append(record), answerMs()),
      truncate: (sequence) => opened.truncate(sequence),
      check: () => opened.check(),
      reread: (reason) => opened.reread(reason),
      close: () => opened.close(),
    };
  };
  return { ...log, open };
}
