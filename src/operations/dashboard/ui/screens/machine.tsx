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

interface DetailsProps {
  readonly of: Omit<Read<"machine">, "path">;
  /** A live actor keeps no data of its events, and has other options than a node. */
  readonly isLive?: boolean;
}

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
      <Loaded live={live}>{(value) => <MachineDetails of={value} />}</Loaded>
    </>
  );
}

export function MachineDetails({ of, isLive = false }: DetailsProps) {
  return (
    <>
      {of.problem && <Why state="failed">The state machine crashed: {of.problem}</Why>}
      <MachineChartCard chart={of.chart} active={of.active} tone={toneOfStatus(of.status)} />
      <div class="columns">
        <Card title="Context">
          <div class="padded scrolls" tabIndex={0}>
            <Context of={of} isLive={isLive} />
          </div>
        </Card>
        <Timers of={of.timers} />
      </div>
      <RecentEvents
        of={of.events}
        more={isLive ? {} : { Details: ({ error, data }) => <Prose>{error || payloadText(data)}</Prose> }}
      />
    </>
  );
}

function Context({ of: { context, revealsPayloads, status }, isLive }: DetailsProps) {
  if (context !== null || status === "starting") return <PayloadView payload={context} />;
  const option = isLive ? "the kind's publicContext" : "machineOptions.publicContext";
  const whyHidden = isLive
    ? "The replica shows a live actor's context only with the option parts.node.revealPayloads."
    : "The node shows its machine's context and event data only with the option revealPayloads.";
  const whyMissing = `The context is too large or cannot be sent. Select a part of it with ${option}.`;
  return <span class="muted">{revealsPayloads ? whyMissing : whyHidden}</span>;
}
