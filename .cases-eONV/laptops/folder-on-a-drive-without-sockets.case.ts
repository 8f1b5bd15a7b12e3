// The README's program runs in a folder that cannot hold a Unix socket, such as a Windows drive in WSL, and a second start is still rejected.
import { Server } from "node:net";
import { startApp } from "fractal-tree/app";
import { scratchFolder, verdict } from "./kit.js";

const drive = scratchFolder();
const { listen } = Server.prototype;
Server.prototype.listen = function (this: Server, ...args: any[]) {
  if (!String(args[0]?.path ?? args[0]).startsWith(drive)) return listen.apply(this, args as never);
  const error = Object.assign(new Error("listen ENOTSUP: operation not supported on socket"), {
    code: "ENOTSUP",
    syscall: "listen",
  });
  process.nextTick(() => this.emit("error", error));
  return this;
};

const start = () => startApp({ name: "shop", storage: `file:${drive}/data` }).then(() => "started", String);
const [first, second] = [await start(), await start()];
verdict(first === "started" && second !== "started", { first, second });
