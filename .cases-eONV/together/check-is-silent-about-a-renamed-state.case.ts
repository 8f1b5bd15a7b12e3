// After a deploy that renames a state, list finds the sleeping actors under the new name, or the check before it said to migrate them.
import { postgresActors } from "fractal-tree/actors";
import { actorKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const before = actorKind("subscription", createMachine({ version: "1", initial: "overdue", states: { overdue: {} } }));
const after = actorKind("subscription", createMachine({ version: "2", initial: "pastDue", states: { pastDue: {} } }), {
  migrate: (snapshot) => (snapshot.value === "overdue" ? { ...snapshot, value: "pastDue" } : snapshot),
});

const old = await startApp({ name: "billing", storage: connectionString, actors: [before] });
await old.actors.of(before).create("s-1");
const [report] = (await old.actors.check([after], { state: postgresActors({ connectionString }) })).kinds;
await old.stop();

const app = await startApp({ name: "billing", storage: connectionString, actors: [after] });
const listed = (await app.actors.of(after).list({ state: "pastDue" })).length;
const state = (await app.actors.of(after).get("s-1"))?.value;

const wasTold = report !== undefined && (report.needsMigrateAll || report.warnings.length > 0);
verdict(wasTold || listed === 1, {
  state,
  listed,
  needsMigrateAll: report?.needsMigrateAll,
  warnings: report?.warnings,
});
