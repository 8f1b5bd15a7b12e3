/** Gets SIGTERM during the waits of an application that do not reject with `NODE_ENDED`. */
import { setImmediate } from "node:timers/promises";
import { liveKind, startApp, stopOnSignals } from "fractal-tree/app";
import { createMachine } from "xstate";

const app = await startApp({ name: "shop", storage: "memory", shutdownTimeoutMs: 2_000 });
stopOnSignals(app);
const doors = app.live.of(liveKind("door", createMachine({ initial: "shut", states: { shut: {}, open: {} } })));
await doors.start("front");

void doors.until("front", "open");
void app.node.startChild({ id: "slow", start: () => new Promise(() => {}) });
void app.ended.then(() => app.node.start());
process.kill(process.pid, "SIGTERM");
for (;;) await Promise.all([app.store.put("key", 1), setImmediate()]);
