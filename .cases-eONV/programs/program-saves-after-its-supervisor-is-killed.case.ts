// When its supervisor is killed, a program gets SIGTERM and saves its work, even if it first prints that it is stopping.
import { scratchFolder, verdict } from "./kit.js";
import { eventually, read, supervisor } from "./programs.js";

const cwd = scratchFolder();
const script = `trap 'sleep 0.3; echo stopping; echo saved > work; exit' TERM; sleep 100 & echo yes > trapped; wait`;
const parent = supervisor(
  `
  const shop = createNode({ path: "shop", transport: memoryTransport() });
  await shop.start();
  await shop.startChild({ id: "cache", start: executable("sh", ["-c", ${JSON.stringify(script)}], { cwd: "${cwd}" }) });
  console.log("running");`,
  `>> ${cwd}/log 2>&1`,
);
if (!(await eventually(() => read(`${cwd}/trapped`) && read(`${cwd}/log`).includes("running"))))
  verdict(false, "it did not start");
parent.kill("SIGKILL");
await eventually(() => read(`${cwd}/work`), 8_000);
verdict(read(`${cwd}/work`) === "saved", { work: read(`${cwd}/work`) || "lost" });
