/** Where the demo's actors live: in this process or in one each. Their folders are real in both cases. */
import { memoryTransport } from "../../../index.js";
import { endProcess } from "../../owned-processes.js";
import { forkProgram } from "../forking.js";
import { SeverableTransport } from "../severable-transport.js";
import { Actor, type Cues, type Part } from "./actor.js";

export interface Player extends Pick<Actor, "perform"> {
  /** Ends it at once, without a goodbye; resolves when its folder is free. */
  kill(): Promise<void>;
}

export type Cast = (part: Part) => Player;

export function inThisProcess(): Cast {
  const broker = memoryTransport();
  return (part) => {
    const transport = new SeverableTransport(broker);
    const actor = new Actor(part, transport);
    const kill = (): Promise<void> => {
      transport.sever();
      return actor.end();
    };
    return { perform: (cue) => actor.perform(cue), kill };
  };
}

export function inProcesses({ servers, tree }: { readonly servers: string; readonly tree: string }): Cast {
  return ({ member, dir }) => {
    const child = forkProgram("consensus/actor-process.js", [member, dir, servers, tree]);
    const waiting: ((answer: never) => void)[] = [];
    child.on("message", ({ id, answer }: { readonly id: number; readonly answer: never }) => waiting[id]?.(answer));
    const ended = new Promise<Error>((resolve) => {
      child.on("error", resolve).on("exit", (code, signal) => resolve(new Error(`${member} ended: ${signal ?? code}`)));
    });
    const perform = <Cue extends keyof Cues>(cue: Cue): Promise<Cues[Cue]> =>
      new Promise((resolve, reject) => {
        child.send({ id: waiting.push(resolve) - 1, cue });
        void ended.then(reject);
      });
    return { perform, kill: () => endProcess(child) };
  };
}
