/** Serves a page that has Stately's inspector in a frame, and feeds it with a tree. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { InvalidOptionError } from "../../../base/errors.js";
import type { Endpoint } from "../../../node-api/node.js";
import { flag, known, positiveInteger, record, withMethods } from "../../../base/option-checks.js";
import { assertPath, rootOf } from "../../../tree/protocol/path.js";
import { Admission } from "../admission.js";
import { EventSink } from "../event-sink.js";
import { sendFile, sendPage } from "../files.js";
import { POLICY, queryOf, secure, sendError, sendJson } from "../http.js";
import { listen, type Listening, type ListenOptions } from "../listen.js";
import type { DashboardOptions } from "../options.js";
import { Audience } from "./audience.js";
import { checkSelection } from "./durable-actors.js";
import { Inspection, type InspectionPlan } from "./inspection.js";

/** The options of `serveInspector`. Payloads come only from nodes with `revealPayloads`. */
export interface InspectorOptions extends ListenOptions, Pick<DashboardOptions, "token" | "origins" | "payloads"> {
  /** The top of the subtree that is shown. @default the root */
  readonly path?: string;
  /** Nodes that are shown at most; those nearest to the top come first. @default 200 */
  readonly actorsMax?: number;
  /**
   * The durable actors to show: `"order/o-17"` for one, `"order"` for the first ten of a kind that are active. `actorsMax`
   * limits them too. @default every kind that has a host in the subtree
   */
  readonly durableActors?: readonly string[];
  /**
   * The live actors to show, in the form of `durableActors`. If only one of the two is given, the other is empty. @default
   * every kind that has actors in the subtree
   */
  readonly liveActors?: readonly string[];
  /** Shows beats, reports and acknowledgements, too. @default false */
  readonly heartbeats?: boolean;
  /** The page that draws it. Its scripts can read all that is shown. @default "https://stately.ai/inspect" */
  readonly inspectorUrl?: string;
}

const OF_ACCESS = ["token", "origins", "payloads"] as const;

/**
 * Shows the tree of a node or client in Stately's inspector, nodes of other processes included. It listens on 127.0.0.1 unless told
 * otherwise, and asks the tree nothing while no browser is open.
 *
 * @throws InvalidOptionError, InvalidPathError; Error when the port is taken
 * @example
 * ```ts
 * const shop = createNode({ path: "shop", transport: memoryTransport() });
 * await shop.start();
 * console.log((await serveInspector(shop)).url);
 * ```
 */
export async function serveInspector(endpoint: Endpoint, options: InspectorOptions = {}): Promise<Listening> {
  return await serveView(endpoint, options, { machinesOnly: false });
}

/** As `serveInspector`, with the choices that only the command line offers. */
export async function serveView(
  endpoint: Endpoint,
  options: InspectorOptions,
  view: Pick<InspectionPlan, "machinesOnly">,
): Promise<Listening> {
  known("options", record("options", options), [
    ...OF_ACCESS,
    "host",
    "port",
    "path",
    "actorsMax",
    "durableActors",
    "liveActors",
    "heartbeats",
    "inspectorUrl",
  ]);
  const plan = planOf(withMethods("endpoint", endpoint, ["followTree", "call"]), options);
  const access = Object.fromEntries(
    Object.entries(options).filter(([name]) => OF_ACCESS.some((each) => each === name)),
  );
  const admission = new Admission(access);
  const audience = new Audience(() => new Inspection(endpoint, { ...plan, ...view }));
  const frame = frameOf(options);
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    secure(response, `${POLICY}; frame-src ${frame.origin}`);
    admission.guard.checkSite(request);
    const { file, read, follow } = queryOf(request);
    if (file !== undefined) return sendFile(file, response);
    if ((read ?? follow) === undefined) return sendPage(response, "inspector");
    await admission.admit(request);
    if (follow === undefined) sendJson(response, frame.href);
    else audience.add(new EventSink(response));
  };
  const server = await listen((request, response) => {
    answer(request, response).catch((error: unknown) => sendError(response, error));
  }, options);
  return { ...server, url: admission.link(`${server.url}/`) };
}

function planOf(endpoint: Endpoint, options: InspectorOptions): InspectionPlan {
  const { path = rootOf(endpoint.path), actorsMax = 200, heartbeats = false, payloads = false } = options;
  const { durableActors = [], liveActors = [] } = options;
  const hasSelection = options.durableActors !== undefined || options.liveActors !== undefined;
  assertPath("path", path);
  return {
    path,
    payloads,
    actorsMax: positiveInteger("actorsMax", actorsMax),
    ...(hasSelection && {
      durableActors: checkSelection("durableActors", durableActors),
      liveActors: checkSelection("liveActors", liveActors),
    }),
    heartbeats: flag("heartbeats", heartbeats),
  };
}

function frameOf({ inspectorUrl = "https://stately.ai/inspect" }: InspectorOptions): URL {
  const url = URL.canParse(inspectorUrl) ? new URL(inspectorUrl) : null;
  // The origin goes into the page's policy.
  if (url !== null && /^https?:\/\/[\w.:-]+$/.test(url.origin)) return url;
  throw new InvalidOptionError("inspectorUrl", inspectorUrl, "an http or https URL");
}
