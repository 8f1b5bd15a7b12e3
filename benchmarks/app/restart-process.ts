/** An application on a folder with one task handler, as a developer runs it under a file watcher. */
import { startApp } from "fractal-tree/app";
import { programInput } from "../harness/child-process.js";
import { serveParent } from "./remote.js";
import type { Mailer } from "./restart.js";

const { folder } = programInput() as { readonly folder: string };
const app = await startApp({ name: "shop", storage: `file:${folder}`, tasks: { mail: () => "sent" } });
const mailer: Mailer = {
  runTask: async () => (await app.tasks.create({ type: "mail" })).result,
  stop: () => app.stop(),
};
serveParent(mailer);
