// A route that is bundled apart from the start-up code, as in Next.js, recognises the application's errors with instanceof.
import { actorKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";
import { bundled } from "./bundle.js";

const order = actorKind("order", createMachine({ initial: "open", states: { open: {} } }));
const app = await startApp({ name: "shop", storage: "memory", actors: [order] });

const { ActorError } = await bundled<typeof import("fractal-tree/actors")>("fractal-tree/actors");
const error = await app.actors
  .of(order)
  .send("missing", { type: "pay" })
  .catch((thrown) => thrown);
const status = error instanceof ActorError && error.code === "ACTOR_NOT_FOUND" ? 404 : 500;
const takesAnyError = new Error("other") instanceof ActorError;
verdict(status === 404 && !takesAnyError, { status, name: error.name, code: error.code, takesAnyError });
