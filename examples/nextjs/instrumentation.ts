// Starts the replica with the server, and again after a failure. `register` must never reject.
import type { App } from "fractal-tree/app";

export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") void keepRunning((await import("./lib/app")).getApp);
}

async function keepRunning(getApp: () => Promise<App>) {
  for (;;) {
    await getApp().then((app) => app.ended, console.error);
    await new Promise((resolve) => setTimeout(resolve, 5_000));
  }
}
