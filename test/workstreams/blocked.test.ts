/** A stream asks for help, and the guardian takes neither that wait nor the copying of a workspace for a hang. */
import { expect, it } from "vitest";
import { locks, tasks, type WorkstreamContext, workstreams } from "../../src/services.js";
import { all, folderWith, hang, rootInMemory, untilEvent } from "./kit.js";
import { inVirtualTime } from "./virtual-tree.js";

const STRICT = { timeoutMs: 5_000, graceMs: 2_000, requireProgress: true };
const NO_COMPILER = { message: "no compiler", needs: ["installs"] };

it.each([{}, { protocols: ["negotiation"] as const }])("waits for a slow helper, with the options %j", (options) =>
  inVirtualTime(async ({ run, story, b, pause }) => {
    await tasks(b).work({ help: () => "cannot install" });
    const help = ({ input }: { readonly input: unknown }) => pause(60_000).then(() => input);
    await tasks(b).work({ help }, { capabilities: ["installs"] });
    const group = await run({ a: ({ blocked }: WorkstreamContext) => blocked(NO_COMPILER) }, { ...STRICT, ...options });
    expect(await group.converge()).toMatchObject({ a: { message: "no compiler" } });
    expect(await story("guardian")).toEqual([]);
  }),
);

it("ends a stream that hangs after it has given up waiting for help", () =>
  inVirtualTime(async ({ run, story }) => {
    const codes: unknown[] = [];
    const group = await run(
      {
        async a(stream: WorkstreamContext) {
          if (stream.attempt > 1) return;
          await stream.blocked(NO_COMPILER, { timeoutMs: 20_000 }).catch(({ name }: Error) => codes.push(name));
          await hang(stream);
        },
      },
      STRICT,
    );
    await group.converge();
    expect(codes).toEqual(["WaitTimeoutError"]);
    expect(await story("guardian.hard")).toEqual([expect.stringMatching(/^2[7-9] /)]);
  }));

it("ends the wait for help, and withdraws the blocker, when the group is cancelled", () =>
  inVirtualTime(async ({ run, shop, pause }) => {
    const names: string[] = [];
    const group = await run({
      async a({ blocked }: WorkstreamContext) {
        void blocked({ message: "not awaited" });
        await blocked(NO_COMPILER).catch(({ name }: Error) => names.push(name));
      },
    });
    await pause(1_000);
    expect(await tasks(shop).blockers()).toHaveLength(2);
    await group.cancel();
    await pause(1_000);
    expect(names).toEqual(["StreamAbortedError"]);
    expect(await tasks(shop).blockers()).toEqual([]);
  }));

it("rejects an invalid blocker at once", () =>
  inVirtualTime(async ({ a }) => {
    await workstreams(a).work({
      a({ blocked }) {
        try {
          void blocked({ message: "x", severity: "dire" as never });
          return "accepted";
        } catch (error) {
          return String(error);
        }
      },
    });
    const group = await workstreams(a).open("g", { streams: [{ id: "a" }] });
    expect(await group.converge()).toEqual({ a: expect.stringContaining("severity") });
  }));

it("lets the copying of a workspace take longer than timeoutMs", async () => {
  const [root, target] = [await rootInMemory(), await folderWith({ "a.txt": "a" })];
  const service = workstreams(root);
  await service.work({ copy: () => "done", hang });
  // The copy waits for the target's lock until the guardian has ended a hung stream that began later.
  const held = await locks(root).acquire(`workstreams:${target}`);
  const options = { timeoutMs: 300, graceMs: 300, requireProgress: true, retriesMax: 0, fallback: "fail" } as const;
  const group = await service.open("g", { ...options, target, streams: [{ id: "copy" }] });
  await untilEvent(group, "stream.began", "copy");
  await untilEvent(await service.open("hung", { ...options, streams: [{ id: "hang" }] }), "guardian.hard", "hang");
  expect((await all(group.events())).map(({ what }) => what)).not.toContain("stream.arrived");
  await held.release();
  expect(await group.converge()).toEqual({ copy: "done" });
});
