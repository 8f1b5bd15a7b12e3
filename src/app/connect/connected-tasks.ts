/** `tasks` of `connectApp`. */
import { randomUUID } from "node:crypto";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import type { WaitOptions } from "../../base/async/deadline.js";
import { InvalidOptionError } from "../../base/errors.js";
import { record } from "../../base/option-checks.js";
import { PostgresInbox } from "../../tasks/backlog/postgres-inbox.js";
import { BACKLOG_LEDGER } from "../../tasks/backlog/postgres-schema.js";
import type { InTransaction } from "../../tasks/task-api.js";
import { checkInput, isDeclared, specOf } from "../../tasks/task-definition.js";
import { type TaskOptions, toWish } from "../../tasks/task-options.js";
import type { ConnectedTasks } from "./api.js";
import type { Writer } from "./writer.js";

export function connectedTasks(writer: Writer): ConnectedTasks {
  const inbox = new PostgresInbox(writer.database);
  /** `rest` has the arguments of either overload. */
  const create = async (what: unknown, rest: readonly unknown[]): Promise<{ id: string }> => {
    const declared = isDeclared(what) ? what : null;
    const [input, given = {}] = declared === null ? [undefined, what] : rest;
    const { transaction, ...options } = record<TaskOptions & InTransaction>("options", given as TaskOptions);
    const wish = storableWish(declared === null ? toWish(options) : specOf(declared, input, options));
    if (declared !== null && declared.input !== null) await checkInput(declared, rest[0]);
    await writer.write({
      what: "the task",
      ledger: BACKLOG_LEDGER,
      transaction,
      wait: rest[declared === null ? 0 : 2] as WaitOptions | undefined,
      isRepeatable: true,
      run: (session) => inbox.add(session, wish, writer.path),
    });
    return { id: wish.id };
  };
  return { create: (what: unknown, ...rest: readonly unknown[]) => writer.call(() => create(what, rest)) };
}

function storableWish(wish: TaskWish): TaskWish {
  const { debounce, replace, ifUnrunnable } = wish;
  const decided = { debounce, replace, ifUnrunnable: ifUnrunnable === "refuse" ? ifUnrunnable : undefined };
  for (const [name, value] of Object.entries(decided)) {
    if (value === undefined) continue;
    const problem = "because the root must decide it at once; create this task through a replica from startApp";
    throw new InvalidOptionError(name, value, "left out with connectApp", problem);
  }
  return wish.id === "" ? { ...wish, id: randomUUID() } : wish;
}
