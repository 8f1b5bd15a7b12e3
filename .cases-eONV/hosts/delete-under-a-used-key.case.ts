// A request sends a last event and then deletes the actor, both under the request's key: delete does not answer true while the actor is still there.
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";

const user = actorKind(
  "user",
  createMachine({ initial: "member", states: { member: { on: { leave: "left" } }, left: {} } }),
);
const app = createNode({ path: "app", transport: memoryTransport() });
await app.start();
await actors(app).host([user]);
const users = actors(app).of(user);
await users.create("ada");

await users.send("ada", { type: "leave" }, { idempotencyKey: "request-7" });
const deleted = await users.delete("ada", { idempotencyKey: "request-7" }).catch(String);
const exists = (await users.get("ada")) !== null;
verdict(!(deleted === true && exists), { deleted, exists });
