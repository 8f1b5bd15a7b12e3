/**
 * Removes the checkpoints that no attempt can need again.
 *
 * CKP4. Checkpoints stay until their task is completed or gone. The task is read after its checkpoints were listed, so a
 *       task that the root does not know has been deleted.
 */
import type { TaskDescription } from "../../../machines/tasks/reading/descriptions.js";
import { nullIfUnknown } from "../client/task-board.js";
import type { CheckpointOwner, CheckpointStorage } from "./storage.js";

export async function removeLeftovers(
  storage: CheckpointStorage,
  owners: readonly CheckpointOwner[],
  describe: (id: string) => Promise<{ readonly task: TaskDescription }>,
): Promise<void> {
  const answers = await Promise.all(owners.map(({ id }) => describe(id).catch(nullIfUnknown)));
  const leftovers = owners.filter((owner, index) => !isNeeded(owner, answers[index]?.task));
  for (const owner of leftovers) await storage.remove(owner);
}

function isNeeded({ createdMs }: CheckpointOwner, task: TaskDescription | undefined): boolean {
  return task !== undefined && task.state !== "completed" && Math.floor(task.createdMs) === createdMs; // CKP4
}
