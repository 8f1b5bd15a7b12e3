/**
 * Named definitions in the tree's store.
 *
 * `definition/<name>\n<version>`   compressed JSON in format 1
 * `definition2/<name>\n<version>`  the same in format 2, where processes that cannot run it do not look
 * `deployed/<name>`                the version that the name means while no process announces one
 */
import type { StoreVersion } from "../../../machines/store/requests.js";
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import type { Store } from "../../coordination/store/store-api.js";
import { announcedVersion, type DefinedWorkflow, type Peer } from "./state-manager.js";
import { compress, expand, familyOf, FORMATS, padded, PREFIX } from "./store-layout.js";

const prefixOf = (name: string, format: number): string => `${PREFIX}definition${familyOf(format)}/${name}\n`;
const deployedKey = (name: string): string => `${PREFIX}deployed/${name}`;
const versionOf = ({ key }: StoreVersion): number => Number(key.slice(key.indexOf("\n") + 1));
const parse = ({ value }: StoreVersion): DefinedWorkflow => JSON.parse(expand(value)) as DefinedWorkflow;

export class StoreDefinitions {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  async define(definition: DefinedWorkflow, format: number): Promise<boolean> {
    const keyOf = (each: number): string => prefixOf(definition.name, each) + padded(definition.version);
    const { succeeded } = await this.#store.transaction({
      compare: FORMATS.map((each) => ({ key: keyOf(each), exists: false })),
      success: [{ type: "put", key: keyOf(format), value: compress(JSON.stringify(definition)) }],
    });
    return succeeded;
  }

  async definitions(name: string, which: number | "latest" | "all"): Promise<readonly DefinedWorkflow[]> {
    const entries = await this.#entries(name, typeof which === "number" ? padded(which) : "");
    return entries.slice(0, which === "all" ? Infinity : 1).map(parse);
  }

  async deployed(name: string, peers: Promise<readonly Peer[]>): Promise<DefinedWorkflow | undefined> {
    const [alive, mark, entries] = await Promise.all([peers, this.#store.get(deployedKey(name)), this.#entries(name)]);
    const find = (version: unknown): StoreVersion | undefined => entries.find((entry) => versionOf(entry) === version);
    const newer = entries.find(({ revision }) => revision > (mark?.revision ?? 0));
    const found = find(announcedVersion(alive, name)) ?? newer ?? find(mark?.value) ?? entries[0];
    return found && parse(found);
  }

  async markDeployed({ name, version }: Required<WorkflowName>): Promise<void> {
    await this.#store.put(deployedKey(name), version);
  }

  /** The highest version first. */
  async #entries(name: string, version = ""): Promise<readonly StoreVersion[]> {
    const lists = await Promise.all(FORMATS.map((format) => this.#store.list(prefixOf(name, format) + version)));
    return lists
      .flatMap(({ entries }) => entries)
      .toReversed()
      .toSorted((one, other) => versionOf(other) - versionOf(one));
  }
}
