/** Every option of actors, tasks, workflows and schedules that involves time has a scenario. It reads the built types. */
import { expect, it } from "vitest";
import { OPTION_TYPES, propertiesOf } from "../../docs/option-types.js";
import { SCENARIOS } from "./scenarios/all.js";

const FOLDERS = /\/(actors|tasks|workflows|schedules)\/|\/base\/async\/|\/machines\/state\//;
const TIMES = /Ms$|At$|^per[A-Z]|^(sleep|cron|timeZone|missed|overlap|jitter|exponentialBase)$/;

const WITHOUT_SCENARIO: Readonly<Record<string, string>> = {
  "`testApp` has no such storage": `LogActorsOptions.readTimeoutMs PostgresActorsOptions.statementTimeoutMs
    PostgresStateOptions.leaseMs PostgresStateOptions.writeTimeoutMs`,
  "it ends only if a replica does not answer, and `testApp` has one": `ActorHostOptions.leaseMs
    ActorCallOptions.timeoutMs ActorBulkOptions.timeoutMs CallLiveInput.timeoutMs TasksOptions.claimTimeoutMs
    TrailOptions.timeoutMs`,
};

const namesIn = (lists: readonly string[]): string[] => lists.flatMap((list) => list.match(/\S+/g) ?? []);

it("has a scenario or a reason for each option that involves time, and for no other", () => {
  const options = OPTION_TYPES.filter(({ file }) =>
    FOLDERS.test(file.path.replaceAll("\\", "/").split("/dist").at(-1) ?? ""),
  ).flatMap((type) => propertiesOf(type).flatMap(({ name }) => (TIMES.test(name) ? `${type.name}.${name}` : [])));
  const covered = new Set(namesIn(SCENARIOS.filter(({ units }) => units !== "long").map(({ covers }) => covers)));
  expect([...covered, ...namesIn(Object.values(WITHOUT_SCENARIO))].toSorted()).toEqual(options.toSorted());
});
