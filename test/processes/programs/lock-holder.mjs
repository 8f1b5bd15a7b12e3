/** A child that takes the lock with its id when asked, and then works on `mail` tasks. */
import { createNode, runChild } from "fractal-tree";
import { locks, tasks } from "fractal-tree/services";

await runChild(({ path, transport, id }) => {
  const hold = async () => {
    await locks(node).acquire(id);
    await tasks(node).work({ mail: () => "sent by a child" });
  };
  const node = createNode({ path, transport, commands: { hold } });
  return node;
});
