/** A process of the benchmark `services`. */
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { drive, type Load } from "../commands/commands-load.js";
import { type Calls, PROCESSES, type Role } from "./services-contestants.js";

/** What it is asked to measure. */
export interface Question {
  /** The name of the call. */
  readonly way: string;
  readonly load: Load;
  readonly operations: number | null;
}

const { servers, role } = programInput() as { readonly servers: string; readonly role: Role };
const calls: Calls = await PROCESSES[role](servers);

answerParent((question) => {
  const { way, load, operations } = question as Question;
  const call = calls[way];
  if (call === undefined) throw new Error(`${role} makes no call ${way}`);
  return drive(call, load, operations);
});
reportToParent({ ready: true });
