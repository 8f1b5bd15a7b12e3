/** A replica that holds a lock and a workflow step for ever. Takes its options, and the module of a release. */
const { startApp } = await import(process.argv[3] ?? "fractal-tree/app");

const pack = () => new Promise(() => console.log("holding"));
const definitions = [{ name: "order", steps: [{ id: "pack", type: "pack" }] }];
const app = await startApp({ ...JSON.parse(process.argv[2] ?? ""), workflows: { definitions, executors: { pack } } });
await app.locks.acquire("till");
await app.workflows.run("order");
