// Starts the members of a chat, with default limits, until one is rejected. Exits with 0 if the first one then still answers.
import assert from "node:assert/strict";
import { liveKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";

const machine = createMachine({
  initial: "active",
  on: { spoke: ".active" },
  states: { active: { after: { 600_000: "away" } }, away: {} },
});
const app = await startApp({ name: "chat", storage: "memory" });
const members = app.live.of(liveKind("member", machine));
let [started, refusal] = [0, undefined];
while (refusal === undefined && started < 30_000) {
  const ids = Array.from({ length: 250 }, (_, n) => `member-${started + n}`);
  await Promise.all(
    ids.map((id) =>
      members.start(id).then(
        () => started++,
        (error) => (refusal = error),
      ),
    ),
  );
  console.log(`${started} started`);
}
assert.ok(started >= 2_000, `rejected too early: ${refusal}`);
assert.equal((await members.send("member-0", { type: "spoke" })).value, "active");
process.exit(0);
