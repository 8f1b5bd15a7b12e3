/** The top of the first page for an application of `startApp`: what needs attention, and the replicas by host name. */
import { counted, toneOfNode } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { count } from "../format.js";
import { Card, Table } from "../parts/layout.js";
import { StateBadge, troubleOf } from "../parts/node-state.js";
import { href } from "../router.js";
import type { Entry } from "../tree.js";

/** The pool in which `startApp` puts its replicas. */
const REPLICAS = "replicas";
/** The first page stays open for long, and its counts cost the root and the storage some work. */
const PAUSE_MS = 5_000;
const SCHEDULES_MAX = 200;

/** A text with a link to the screen that has the details. */
interface Concern {
  readonly text: string;
  readonly link: string;
}

/** Shows nothing for other trees, and for subtrees. */
export function Application({ top }: { top: Entry }) {
  const pool = top.parentPath === "" ? top.children.find(({ id }) => id === REPLICAS) : undefined;
  if (pool === undefined) return null;
  return (
    <>
      <Attention replicas={pool.children} />
      <Card title="Replicas">
        <Table
          rows={pool.children}
          keyOf={({ id }) => id}
          empty="No replica is running."
          columns={{
            Host: ({ id, row }) => (
              <a href={href("node", row.path)} title={id}>
                {hostOf(id)}
              </a>
            ),
            State: ({ row }) => <StateBadge row={row} />,
            Version: ({ row }) => row.version || "–",
            "Calls running": ({ row }) => count(row.running),
            Problem: ({ row }) => troubleOf(row) || "–",
          }}
        />
      </Card>
    </>
  );
}

/** `memberPath` adds a random ending to the host name. */
function hostOf(id: string): string {
  return id.replace(/-[\da-f]{8}$/, "");
}

function Attention({ replicas }: { replicas: readonly Entry[] }) {
  const { concerns: ofServices, isLoading } = useServiceConcerns();
  const unwell = replicas.filter(({ row }) => toneOfNode(row) !== "good").length;
  const concerns = [...concernOf(unwell, "impaired replica", href("tree", "", { show: "troubled" })), ...ofServices];
  return (
    <Card title="Needs attention">
      {concerns.length === 0 ? (
        <p class="empty" aria-busy={isLoading || undefined}>
          {isLoading ? "Loading…" : "Nothing needs attention."}
        </p>
      ) : (
        <div class="lines padded">
          {concerns.map(({ text, link }) => (
            <p key={text}>
              <a href={link}>{text}</a>
            </p>
          ))}
        </div>
      )}
    </Card>
  );
}

/** A reading that fails is a concern too, so that the page never calls an unread service healthy. */
function useServiceConcerns(): { readonly concerns: readonly Concern[]; readonly isLoading: boolean } {
  const tasks = useReading("board", {}, PAUSE_MS);
  const machines = useReading("actorKinds", {}, PAUSE_MS);
  const workflows = useReading("runs", { limit: 1 }, PAUSE_MS);
  const schedules = useReading("schedules", { limit: SCHEDULES_MAX }, PAUSE_MS);
  const byScreen = Object.entries({ tasks, machines, workflows, schedules });
  const blocked = schedules.value?.items.filter(({ problem }) => problem).length;
  const concerns = [
    ...concernOf(tasks.value?.tasks.dead, "dead task", href("tasks", "", { state: "dead" })),
    ...concernOf(tasks.value?.unrunnable, "unrunnable task", href("tasks")),
    ...(machines.value ?? []).flatMap(({ kind, counts, problem }) =>
      counts === null
        ? [{ text: `Actors of the kind ${kind}: ${problem}`, link: href("machines") }]
        : concernOf(counts.byStatus.paused, `paused ${kind} actor`, href("actors", kind, { status: "paused" })),
    ),
    ...concernOf(workflows.value?.counts.failed, "failed workflow run", href("workflows", "", { status: "failed" })),
    ...concernOf(blocked, "blocked schedule", href("schedules")),
    ...byScreen.flatMap(([screen, { failure }]) =>
      failure ? [{ text: `The ${screen} cannot be read: ${failure.message}`, link: href(screen) }] : [],
    ),
  ];
  return { concerns, isLoading: byScreen.some(([, { value }]) => value === undefined) };
}

function concernOf(number: number | undefined, noun: string, link: string): readonly Concern[] {
  return number ? [{ text: counted(number, noun), link }] : [];
}
