// Puts ten items into each task, and gives an item that fails a task of its own. It needs no server.
import { type App, operation, startApp, task } from "fractal-tree/app";

const BATCH_SIZE = 10;
const reindex = task("reindex", operation<{ ids: number[] }, void>());

const indexed = new Set<number>();
const failsOnce = new Set([13]);
const retries: Promise<void>[] = [];

async function indexOne(id: number): Promise<void> {
  if (failsOnce.delete(id)) throw new Error(`item ${id} is locked`);
  indexed.add(id);
}

const tasks = reindex.handler(async ({ id: taskId, input }) => {
  for (const id of input.ids) {
    try {
      await indexOne(id);
    } catch (error) {
      if (input.ids.length === 1) throw error; // A single item gets the usual retries.
      // The fixed id keeps a repeat of this handler from creating the task twice.
      const { result } = await app.tasks.create(reindex, { ids: [id] }, { id: `${taskId}/${id}` });
      retries.push(result);
    }
  }
});
await using app: App = await startApp({ name: "shop", storage: "memory", tasks });

const ids = Array.from({ length: 25 }, (_, id) => id);
const creations = [];
for (let from = 0; from < ids.length; from += BATCH_SIZE) {
  creations.push(app.tasks.create(reindex, { ids: ids.slice(from, from + BATCH_SIZE) }));
}
for (const { result } of await Promise.all(creations)) await result;
await Promise.all(retries);
console.log(`${indexed.size} items in ${creations.length} batches; ${retries.length} needed a task of its own`);
