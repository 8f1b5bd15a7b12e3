/** A filter by an actor's index must not tell a viewer the values that the viewer cannot see. */
import { expect, onTestFinished, test } from "vitest";
import { createMachine } from "xstate";
import { actorKind, startApp } from "../../../src/app.js";
import { Observer, type ObserverOptions } from "../../../src/operations/observe/observer.js";
import type { PayloadPolicy } from "../../../src/operations/observe/payloads.js";

const machine = createMachine({ context: { diagnosis: "flu", ward: "east" } });
const patient = actorKind("patient", machine, { index: ({ context }) => ({ ...context }) });

async function clinic(options?: ObserverOptions) {
  const app = await startApp({ name: "clinic", storage: "memory", logger: "silent", actors: [patient] });
  onTestFinished(() => app.stop());
  await app.actors.of(patient).create("ada");
  return { observer: new Observer(app.node, options), patients: app.actors.of(patient) };
}

test.each<[PayloadPolicy, string]>([
  [false, "withheld"],
  [{ hide: ["Diagnosis"] }, "hidden"],
])("with payloads %j, lists, counts and bulk actions reject a filter by an unseen field", async (payloads, why) => {
  const { observer, patients } = await clinic();
  const viewer = { who: "viewer", payloads };
  const rejection = { code: "INVALID_OPTION", message: expect.stringContaining(`diagnosis is ${why}`) as string };
  for (const index of ["diagnosis=flu", "diagnosis=gout", ["diagnosis=flu", "ward=east"]]) {
    const filter = { kind: "patient", index };
    await expect(observer.read("actors", filter, viewer)).rejects.toMatchObject(rejection);
    await expect(observer.read("actorCount", filter, viewer)).rejects.toMatchObject(rejection);
    await expect(observer.act("actor.resumeMany", filter, viewer)).rejects.toMatchObject(rejection);
    await expect(observer.act("actor.deleteMany", filter, viewer)).rejects.toMatchObject(rejection);
  }
  expect(await patients.get("ada")).not.toBeNull();
  expect(await observer.read("actorCount", { kind: "patient", status: "active" }, viewer)).toEqual({ total: 1 });
});

test("a viewer filters by the fields that are shown, but not by a secret that would be redacted", async () => {
  const { observer } = await clinic();
  const count = (index: string, payloads: PayloadPolicy) =>
    observer.read("actorCount", { kind: "patient", index }, { payloads });
  expect(await count("ward=east", { hide: ["diagnosis"] })).toEqual({ total: 1 });
  expect(await count("diagnosis=flu", true)).toEqual({ total: 1 });
  await expect(count("ward=https://ada:hunter2@host/", true)).rejects.toMatchObject({ code: "INVALID_OPTION" });
});

test("the command line filters by any field", async () => {
  const { observer } = await clinic({ isForScripts: true });
  expect(await observer.read("actorCount", { kind: "patient", index: "diagnosis=flu" })).toEqual({ total: 1 });
});
