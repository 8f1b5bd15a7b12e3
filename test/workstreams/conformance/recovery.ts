/** What a stream goes on from, and the ends of the guardian's ladder, on any log. */
import { expect, it } from "vitest";
import { parseTemplate, type RunningWorkstream, type WorkstreamGroup } from "../../../src/services.js";
import { all, failureOf, hang, pair, type Run, untilCheckpoint } from "../kit.js";

const template = (fields: string) => parseTemplate(`coordination: { ${fields} }`);

async function guardianSteps(group: WorkstreamGroup): Promise<readonly string[]> {
  return (await all(group.events())).map(({ what }) => what).filter((what) => what.startsWith("guardian."));
}

export function recoveryConformance(run: Run): void {
  it("resumes from the last checkpoint", async () => {
    const a = async (stream: RunningWorkstream) => {
      if (stream.attempt > 1) return stream.partial;
      await untilCheckpoint(stream, "first").then(() => untilCheckpoint(stream, "last"));
      throw new Error("again");
    };
    const group = await run({ a }, await template("convergence_type: checkpoint, checkpoint_interval: 0.01"));
    expect(await group.converge()).toEqual({ a: "last" });
  });

  it("hard recovery keeps the partial result", async () => {
    const a = (stream: RunningWorkstream) => stream.partial ?? stream.save("half").then(() => hang(stream));
    // On a slow machine the guardian may end healthy attempts, too.
    const recovery = await template("recovery: { timeout: 0.05, max_retries: 1000, require_progress: true }");
    const group = await run({ a }, recovery);
    expect(await group.converge()).toEqual({ a: "half" });
    expect(await guardianSteps(group)).toContain("guardian.hard");
  });

  const thirdTimeLucky = ({ attempt }: RunningWorkstream) => (attempt > 2 ? attempt : Promise.reject(new Error("no")));

  it("fallback sequential: after the retries a last attempt succeeds", async () => {
    const group = await run(
      { a: thirdTimeLucky },
      await template("recovery: { max_retries: 1, fallback: sequential }"),
    );
    expect(await group.converge()).toEqual({ a: 3 });
    expect([(await group.status()).isSequential, await guardianSteps(group)]).toEqual([true, ["guardian.sequential"]]);
  });

  it("fallback fail: after the retries there is no further attempt", async () => {
    const group = await run({ a: thirdTimeLucky }, await template("recovery: { max_retries: 1, fallback: fail }"));
    expect((await failureOf(group)).status).toMatchObject({ isSequential: false, streams: [{ failures: 2 }] });
  });

  it("neither beats nor minds silence without the protocol heartbeat", async () => {
    const { a, group } = await pair(run, await template("protocols: [], recovery: { timeout: 0.02 }"));
    a.report("busy");
    await expect(group.converge({ timeoutMs: 80 })).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
    expect([await guardianSteps(group), (await group.activeStreams())[0]?.status]).toEqual([[], undefined]);
  });
}
