/** Preloaded into a program, this sends it SIGTERM at the moment of its start that `SIGTERM_AT` names. */
import { Socket } from "node:net";
import { isMainThread } from "node:worker_threads";

const moment = isMainThread ? process.env.SIGTERM_AT : undefined;
delete process.env.SIGTERM_AT; // children inherit the preload
const terminate = () => process.kill(process.pid, "SIGTERM");

if (moment === "stopOnSignals") {
  process.on("newListener", function notice(event) {
    if (event !== "SIGTERM") return;
    process.off("newListener", notice);
    queueMicrotask(terminate);
  });
}

if (moment === "connect") {
  const connect = Reflect.get(Socket.prototype, "connect");
  Socket.prototype.connect = function (...args) {
    Socket.prototype.connect = connect;
    return connect.apply(this, args).once("close", terminate);
  };
}
