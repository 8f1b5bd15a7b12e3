/** Finds the nats-server program, or unpacks it where that is possible. */
import { isExecutable } from "./executables.js";
import { requiredProgram } from "../required-programs.js";

export async function findNatsServer(): Promise<string> {
  const given = process.env["NATS_SERVER"];
  if (given !== undefined && given !== "") {
    if (!isExecutable(given)) throw new Error(`NATS_SERVER is ${given}, which is not an executable file`);
    return given;
  }
  return requiredProgram("nats-server");
}
