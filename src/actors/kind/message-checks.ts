/** Lets a replay compute and check the messages of `sendToActor` and `enqueueTask`, which then need no permission to run. */
import type { AnyEventObject, ExecutableActionObject } from "xstate";
import type { MessageChecks } from "../../statechart/crash/replay/replay-run.js";
import { checkEvent, checkId } from "../shard/checks.js";
import { messageOfAction } from "../statechart/durable-logic.js";
import type { OutgoingTask } from "./enqueue-action.js";
import type { OutgoingMessage } from "./messenger.js";

/** `canEnqueue` is for a durable actor. In any other machine, `enqueueTask` does nothing but throw. */
export function messageChecks({ canEnqueue }: { readonly canEnqueue: boolean }): MessageChecks {
  return { action: (action) => checkAction(action, canEnqueue), sent: checkSent };
}

function checkAction(action: ExecutableActionObject, canEnqueue: boolean): boolean {
  const message = messageOfAction(action) as OutgoingMessage | OutgoingTask | null | undefined;
  if (message === undefined || message === null) return message === null;
  if (!("prepare" in message)) checkMessage(message);
  else if (canEnqueue) message.prepare();
  else action.exec?.(action.info, action.params);
  return true;
}

function checkSent(to: string, event: AnyEventObject): void {
  const slash = to.indexOf("/");
  checkMessage({ kind: to.slice(0, slash), id: to.slice(slash + 1), event });
}

function checkMessage({ kind, id, event }: Pick<OutgoingMessage, "kind" | "id" | "event">): void {
  checkId(id);
  checkEvent(kind, id, event);
}
