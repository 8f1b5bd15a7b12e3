/** The filters of a kind's list of actors, and the buttons that act on all actors that match. */
import type { Done } from "../../../observe/model.js";
import { route, setQuery } from "../router.js";
import { ActionButton } from "./action.js";
import { Table } from "./layout.js";
import { Matches } from "./matches.js";
import { Name, Prose } from "./services.js";

type Filter = Readonly<Record<"state" | "status" | "index" | "updatedSince" | "updatedBefore", string | undefined>>;

const LABELS: Filter = {
  state: "state",
  status: "status",
  index: "index",
  updatedSince: "a last change since",
  updatedBefore: "a last change before",
};

export function actorFilter(): Filter {
  const { state, status, index, updatedSince, updatedBefore } = route.value.query;
  return { state, status, index, updatedSince, updatedBefore };
}

function apply(name: string): (event: Event) => void {
  return (event) => setQuery({ [name]: (event.currentTarget as HTMLInputElement).value.trim(), after: "" });
}

/** The inputs apply their value when it is complete, because half of it is no filter. */
export function FilterInputs() {
  const { index = "", updatedSince = "", updatedBefore = "" } = actorFilter();
  return (
    <div class="row padded">
      <input
        key={index}
        type="search"
        aria-label="Filter by index"
        placeholder="Index: region=north, tier=2"
        spellcheck={false}
        defaultValue={index}
        onChange={apply("index")}
      />
      <DateInput label="Changed since" value={updatedSince} onChange={apply("updatedSince")} />
      <DateInput label="Changed before" value={updatedBefore} onChange={apply("updatedBefore")} />
    </div>
  );
}

function DateInput({ label, value, onChange }: { label: string; value: string; onChange: (event: Event) => void }) {
  return (
    <label class="row muted" title="Midnight in UTC">
      {label}
      <input type="date" value={value.slice(0, 10)} onChange={onChange} />
    </label>
  );
}

/** Acts on every actor that matches the list's filter, on all of its pages. */
export function BulkActors({ kind, filter }: { kind: string; filter: Filter }) {
  const given = Object.entries(filter).filter(([, value]) => value);
  if (given.length === 0) return null;
  const text = given.map(([name, value]) => `${LABELS[name as keyof Filter]} ${value}`).join(", ");
  const target = `${kind} actors with ${text}`;
  const preview = (verb: string) => (
    <Matches reading="actorCount" params={{ kind, ...filter }} verb={verb} noun="actor" />
  );
  return (
    <>
      {filter.status === "paused" && (
        <ActionButton
          name="actor.resumeMany"
          label="Resume all"
          target={target}
          params={(form) => ({ kind, ...filter, discard: form.has("discard") })}
          result={failures}
          preview={preview("resume")}
        >
          <p>Each one tries again what has failed. Fix the cause first, or they will be paused again.</p>
          <label class="row">
            <input type="checkbox" name="discard" />
            Discard the timers and messages that failed
          </label>
        </ActionButton>
      )}
      <ActionButton
        name="actor.deleteMany"
        label="Delete all"
        target={target}
        params={{ kind, ...filter }}
        result={failures}
        preview={preview("delete")}
      >
        <p>Each one is deleted with its timers, and its invocations are stopped. This cannot be undone.</p>
      </ActionButton>
    </>
  );
}

export function MigrateAll({ kind }: { kind: string }) {
  return (
    <ActionButton
      name="actor.migrateAll"
      label="Migrate all"
      target={`${kind} actors`}
      params={{ kind }}
      preview={<Matches reading="migratableActors" params={{ kind }} verb="migrate" noun="actor" />}
      result={failures}
    >
      <p>
        Every unfinished actor of an older version is migrated now, whatever the list's filter. The timers and
        invocations that the migration adds then start.
      </p>
    </ActionButton>
  );
}

function failures(done: Done<"actor.migrateAll">) {
  if (done.failed === 0) return null;
  return (
    <Table
      rows={done.failures}
      columns={{ "Failed actor": ({ id }) => <Name of={id} />, Reason: ({ reason }) => <Prose>{reason}</Prose> }}
    />
  );
}
