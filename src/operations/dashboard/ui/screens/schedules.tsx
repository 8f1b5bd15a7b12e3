/** Schedules with their next times and latest ticks. */
import type { Read } from "../../../observe/model.js";
import { timingText } from "../../../observe/words.js";
import { Filter } from "../parts/controls.js";
import { Badge, Heading, Time } from "../parts/layout.js";
import { ActiveFilters, List, rangeOf, useSteady } from "../parts/lists.js";
import { Actions, Deadline, Hosted, Name, Prose, State } from "../parts/services.js";
import { href, type Route } from "../router.js";

type Schedule = Read<"schedules">["items"][number];

export function SchedulesScreen({ query: { q: prefix, show } }: Route) {
  const live = useSteady("schedules", { prefix, show, ...rangeOf("schedules") });
  return (
    <>
      <Heading title="Schedules" note="Times are in your browser's time zone">
        <Filter label="Names that begin with…" resets={["schedules"]} />
      </Heading>
      <Hosted live={live}>
        {(value) => (
          <List
            title="Schedules"
            name="schedules"
            live={{ value }}
            keyOf={({ name }) => name}
            empty={
              prefix || show
                ? "No schedule matches."
                : "There are no schedules. Pass them to startApp({ schedules }), or to schedules(node).declare()."
            }
            columns={{
              Schedule: ({ name }) => <Name of={name} />,
              When: ({ timing, overlap, missed }) => (
                <Prose>
                  {timingText(timing)}
                  <div class="muted">
                    overlap: {overlap}, missed: {missed}
                  </div>
                </Prose>
              ),
              Starts: (schedule) => <Target of={schedule} />,
              Next: (schedule) => <Next of={schedule} />,
              "Last tick": (schedule) => <LastTick of={schedule} />,
              Actions: ({ name, actions }) => <Actions of={actions} id={name} />,
            }}
          >
            <ActiveFilters names={["show"]} list="schedules" />
          </List>
        )}
      </Hosted>
    </>
  );
}

function Target({ of: { name, target } }: { of: Schedule }) {
  const link =
    target.kind === "task"
      ? href("tasks", "", { type: target.name })
      : href("workflows", "", { tag: `schedule:${name}` });
  return <Name of={`${target.kind} ${target.name}`} link={link} />;
}

function Next({ of: { isPaused, nextTimesMs, problem } }: { of: Schedule }) {
  const [nextMs, ...laterMs] = nextTimesMs;
  return (
    <Prose>
      {isPaused ? <State of="paused" /> : nextMs === undefined ? "Never" : <Deadline atMs={nextMs} />}
      {laterMs.map((atMs) => (
        <div key={atMs} class="muted">
          <Time atMs={atMs} />
        </div>
      ))}
      {problem && (
        <div>
          <Badge tone="bad">Blocked</Badge> {problem}
        </div>
      )}
    </Prose>
  );
}

function LastTick({ of: { recent, target } }: { of: Schedule }) {
  const [last] = recent;
  if (last === undefined) return <span class="muted">–</span>;
  const time = <Time atMs={last.atMs} />;
  return (
    <span class="row" title={last.error}>
      <State of={last.outcome} />
      {last.outcome === "started" ? <a href={href(target.kind === "task" ? "task" : "run", last.id)}>{time}</a> : time}
    </span>
  );
}
