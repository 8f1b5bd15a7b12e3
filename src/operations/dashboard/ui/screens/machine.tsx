/** The machine of one node: its statechart, context, timers and recent events. */
import type { Read } from "../../../observe/model.js";
import { payloadText } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { Card, Heading } from "../parts/layout.js";
import { MachineChartCard } from "../parts/machine-chart.js";
import { RecentEvents, SendEvent, Status, Timers, toneOfStatus } from "../parts/machine-parts.js";
import { Loaded, PayloadView } from "../parts/reading.js";
import { Prose, Why } from "../parts/services.js";
import { href, type Route } from "../router.js";

type Machine = Read<"machine">;

export function MachineScreen({ id: path }: Route) {
  const live = useReading("machine", { path });
  const machine = live.value;
  return (
    <>
      <Heading
        title={`Machine at ${path}`}
        note={
          <>
            {machine && <Status of={machine.status} />}
            {machine?.state}
            <a href={href("node", path)}>Open the node</a>
          </>
        }
      >
        {machine && <SendEvent to={{ path: machine.path }} of={machine} />}
      </Heading>
      <Loaded live={live}>{(value) => <Details of={value} />}</Loaded>
    </>
  );
}

function Details({ of }: { of: Machine }) {
  return (
    <>
      {of.problem && <Why state="failed">The machine crashed: {of.problem}</Why>}
      <MachineChartCard chart={of.chart} active={of.active} tone={toneOfStatus(of.status)} />
      <div class="columns">
        <Card title="Context">
          <div class="padded scrolls" tabIndex={0}>
            <Context of={of} />
          </div>
        </Card>
        <Timers of={of.timers} />
      </div>
      <RecentEvents
        of={of.events}
        more={{ Details: ({ error, data }) => <Prose>{error || payloadText(data)}</Prose> }}
      />
    </>
  );
}

function Context({ of: { context, revealsPayloads, status } }: { of: Machine }) {
  if (context !== null || status === "starting") return <PayloadView payload={context} />;
  return (
    <span class="muted">
      {revealsPayloads
        ? "The context is too large or cannot be sent. Select a part of it with machineOptions.publicContext."
        : "The node shows its machine's context and event data only with the option revealPayloads."}
    </span>
  );
}
