/** A charging site. It supervises its chargers and sells at its stored price, with or without head office. */
import { join } from "node:path";
import { createNode, type Node, type StartContext, type Transport } from "fractal-tree";
import { Settings, type SiteState } from "./contract.js";
import { fileEpochStore, load, save } from "./files.js";

export interface SiteOptions {
  readonly id: string;
  /** Connected to the site's own NATS server. */
  readonly transport: Transport;
  readonly folder: string;
  /** Switches the hardware to a firmware, or throws. */
  readonly install: (firmware: string) => void;
}

export async function startSite({ id, transport, folder, install }: SiteOptions): Promise<Node> {
  const path = `hq.${id}`;
  const file = join(folder, "settings.json");
  const state: SiteState = { applied: null, rejected: null, alarms: [] };
  const site = createNode({
    path,
    transport,
    autonomous: true,
    epochStore: fileEpochStore(join(folder, "epoch.json")),
    children: [
      { id: "left", start: createCharger },
      { id: "right", start: createCharger },
    ],
  });

  function use(settings: Settings | null): void {
    state.applied = settings;
    state.rejected = null;
    site.synchronize(settings);
  }

  site.on("sync.received", ({ document }) => {
    try {
      const settings = Settings.parse(document);
      if (settings.firmware !== state.applied?.firmware) install(settings.firmware);
      save(file, settings);
      use(settings);
    } catch (error) {
      state.rejected = { document, reason: String(error) };
    }
    site.setReported(state);
  });
  site.on("child.reported", () => {
    state.alarms = site
      .children()
      .flatMap((child) => (typeof child.reported === "string" ? [`${child.id}: ${child.reported}`] : []));
    site.setReported(state);
  });

  try {
    use(load(file, Settings));
  } catch (error) {
    console.warn(`${path} sells nothing until head office sends its settings. ${String(error)}`);
  }
  site.setReported(state);
  await site.start();
  return site;
}

/** A charger's reported state is its alarm, or null. */
function createCharger({ path, transport }: StartContext): Node {
  const charger: Node = createNode({
    path,
    transport,
    commands: {
      price: () => Settings.safeParse(charger.synced?.document).data?.priceCents ?? null,
      alarm: (alarm: string | null) => charger.setReported(alarm),
      boot: () => charger.boot,
    },
  });
  charger.setReported(null);
  return charger;
}
