// A program whose log file is /dev/stdout, as nginx's is in a container, runs under a supervisor as it does without one.
import { scratchFolder, verdict } from "./kit.js";
import { eventually, read, supervisor } from "./programs.js";

const log = `${scratchFolder()}/log`;
supervisor(
  `
  const start = executable("sh", ["-ec", "echo request served >> /dev/stdout; sleep 100"]);
  await createNode({ path: "shop", transport: memoryTransport(), children: [{ id: "web", start }] }).start();`,
  `2>&1 | cat > ${log}`,
);
await eventually(() => /request served|\/dev\/stdout/.test(read(log)));
verdict(read(log).includes("request served"), read(log).slice(0, 200));
