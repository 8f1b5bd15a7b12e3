// An application on a folder goes on while a backup program reads its files, although Windows then refuses a rename over them.
import { startApp } from "fractal-tree/app";
import { scratchFolder, verdict } from "./kit.js";
import { keepFilesOpen } from "./open-files.js";

const app = await startApp({ name: "shop", storage: `file:${scratchFolder()}/data` });
await app.store.put("page", "");
const seen = keepFilesOpen(2_000);
for (let writes = 0; writes < 400; writes++)
  await app.store
    .put("page", String(writes).padEnd(50_000, "."))
    .catch((error: Error) => verdict(false, { ...seen, writes, error: error.message }));
verdict(true, seen);
