/** Heartbeats by the bare client, and nothing else: `a` sends them as often as Raft does, the others answer. */
import { connect } from "@nats-io/transport-node";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";

const { servers, member } = programInput() as { readonly servers: string; readonly member: string };
const connection = await connect({ servers, noAsyncTraces: true });
const send = (to: string): void => connection.publish(`beat.${to}`, new Uint8Array(64));

connection.subscribe(`beat.${member}`, { callback: () => (member === "a" ? undefined : send("a")) });
if (member === "a") setInterval(() => ["b", "c"].forEach(send), 50);
answerParent(async () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000);
reportToParent({});
