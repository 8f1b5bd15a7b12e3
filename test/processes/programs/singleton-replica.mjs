/** A replica with processes in and beside its singletons. Each process prints its name and its id. */
import { childProcess, createNode, executable, runChild } from "fractal-tree";

/** @param {string} id */
const program = (id) => ({ id, start: executable("sh", ["-c", `trap '' TERM; echo "pid ${id} $$"; exec sleep 600`]) });
/** @param {string} id */
const forked = (id) => ({ id, start: childProcess(new URL(import.meta.url)) });

const storage = process.argv[2];
if (storage === undefined) {
  await runChild(({ id, path, transport }) => {
    console.log(`pid ${id} ${process.pid}`);
    return createNode({
      path,
      transport,
      children: id === "process" ? [program("programBelowProcess"), forked("nested")] : [],
    });
  });
} else {
  const { startApp } = await import("fractal-tree/app");
  /** @type {import("fractal-tree").NodeFactory} */
  const start = ({ path, transport }) =>
    createNode({ path, transport, children: [program("programBelow"), forked("processBelow")] });
  const singletons = [program("program"), forked("process"), { id: "function", start }];
  await startApp({
    name: "shop",
    storage,
    failoverMs: 60_000,
    children: [program("ordinary"), ...singletons.map((child) => ({ ...child, singleton: true }))],
  });
  console.log("ready");
}
