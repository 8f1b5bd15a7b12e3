/**
 * Two copies of a confining node, whose children's reports count for nothing. They must come down to one as soon as they
 * reach each other, their parent or their log.
 */
import type { NodeOptions } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { drawSkewMs } from "./plan.js";
import type { Process, Stage } from "./stage.js";

/** The node that runs twice, and the only thing that its copies can reach. */
export const MEETINGS = [
  "roots: each other",
  "roots: their log",
  "regions: each other",
  "regions: their parent",
] as const;
export type Meeting = (typeof MEETINGS)[number];

/** Several times the silence after which a copy on the same log takes over. */
const TAKEOVER_MS = 5_000;
const SITES = ["one", "two"];
/** Longer than a parent needs to notice a silent child, so that a survivor that is about to end shows. */
const STABLE_MS = 12_000;

export async function playCopies(stage: Stage, meeting: Meeting): Promise<void> {
  const { dice, network, clock, history } = stage;
  history.note(`two copies of confining ${meeting}`);
  const isRoot = meeting.startsWith("roots");
  const path = isRoot ? "office" : "office.south";
  const autonomous = meeting === "regions: each other" || (!isRoot && dice.chance(0.5));
  const trusted = dice.chance(0.2) ? "one" : null;
  const confine: NodeOptions["confine"] = (id) => (id === trusted ? "trusted" : {});
  const spawnCopy = (name: string): Process =>
    stage.spawn(
      name,
      (host) => ({ path, autonomous, confine, ...(meeting === "roots: their log" && hosting(stage.logAt(host))) }),
      {
        wallSkewMs: dice.chance(0.5) ? drawSkewMs(dice) : 0,
      },
    );
  const spawnSite = (id: string, isAutonomous: boolean): void => {
    const options = { path: `${path}.${id}`, autonomous: isAutonomous, commands: { ping: () => {} } };
    stage.spawn(id, () => options).host.onKilled(() => void clock.setTimeout(() => spawnSite(id, isAutonomous), 100));
  };
  const expectObeyed = ({ node }: Process): Promise<void> =>
    stage.eventually("one-copy", "a command to each site", () =>
      Promise.all(SITES.map((id) => node.command(id, "ping"))),
    );

  if (!isRoot) stage.spawn("office", () => ({ path: "office", ...(dice.chance(0.5) && { confine: () => ({}) }) }));
  const first = spawnCopy("first");
  for (const id of SITES) spawnSite(id, dice.chance(0.5));
  await expectObeyed(first);
  await clock.advance(dice.durationMs(8_000));

  const copies = [first, spawnCopy("second")];
  network.partition(["first"], ["second"]);
  if (!isRoot) network.partition(["second"], ["office"]);
  if (dice.chance(0.5)) network.partition(["first"], ["two"]);
  if (meeting === "roots: their log") first.host.pause(TAKEOVER_MS);
  await clock.advance(meeting === "roots: their log" ? TAKEOVER_MS : dice.durationMs(10_000));

  network.heal();
  if (!meeting.endsWith("each other")) network.partition(["first"], ["second"]);
  else if (!isRoot) network.partition(["first", "second"], ["office"]);
  history.note("the copies can meet");
  const living = (): Process[] => copies.filter(({ host }) => host.isAlive);
  await history.eventually(
    "one-copy",
    () => (living().length === 1 ? [] : [`${living().length} copies run`]),
    STABLE_MS,
  );
  for (const survivor of living()) await expectObeyed(survivor);
}
