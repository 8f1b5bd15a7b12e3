/** The largest rooms of a kind of live actors, and the members of one room. */
import type { Read } from "../../../observe/model.js";
import { payloadText } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { count } from "../format.js";
import { Heading, TableCard } from "../parts/layout.js";
import { OpenById, PageLinks } from "../parts/lists.js";
import { Loaded } from "../parts/reading.js";
import { Name, Prose } from "../parts/services.js";
import { href, type Route } from "../router.js";

/** Shows nothing for a kind without rooms. */
export function LargestRooms({ kind }: { kind: string }) {
  const live = useReading("liveRooms", { kind, limit: 10 });
  if (live.failure === undefined && !live.value?.total) return null;
  return (
    <Loaded live={live}>
      {({ total, items }) => (
        <TableCard
          title="Largest rooms"
          tools={
            <>
              <span class="muted">{count(total)} in all</span>
              <OpenById screen="room" query={{ kind }} />
            </>
          }
          rows={items}
          keyOf={({ room }) => room}
          columns={{
            Room: ({ room }) => <Name of={room} link={href("room", room, { kind })} />,
            Members: ({ members }) => count(members),
          }}
        />
      )}
    </Loaded>
  );
}

export function RoomScreen({ id: room, query: { kind = "", after } }: Route) {
  const live = useReading("liveRoom", { kind, room, after, limit: 25 });
  return (
    <>
      <Heading title={`Room ${room}`} note={<a href={href("live-actors", kind)}>Live actors of the kind {kind}</a>} />
      <Loaded live={live}>{(page) => <Members kind={kind} page={page} />}</Loaded>
    </>
  );
}

function Members({ kind, page: { total, items, next, revealsPayloads } }: { kind: string; page: Read<"liveRoom"> }) {
  if (total === 0) return <p class="empty">This room has no members now.</p>;
  return (
    <>
      <TableCard<(typeof items)[number]>
        title="Members"
        tools={
          <>
            <span class="muted">{count(total)} in all</span>
            <PageLinks next={next} />
          </>
        }
        rows={items}
        keyOf={({ id }) => id}
        empty="There are no further members."
        columns={{
          Member: ({ id }) => <Name of={id} link={href("live-actor", id, { kind })} />,
          ...(revealsPayloads && { Meta: ({ meta }) => <Prose>{payloadText(meta)}</Prose> }),
        }}
      />
      {!revealsPayloads && (
        <p class="muted">The replica shows each member's meta only with the option parts.node.revealPayloads.</p>
      )}
    </>
  );
}
