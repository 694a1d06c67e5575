/** Keeps a node's facts current. It is loaded only on a node that has some. */
import { join } from "node:path";
import type { Bond, Facts, Tool } from "@aether/core/internal/sites/facts/events";
import { factLimits } from "@aether/core/internal/sites/facts/bounds";
import { isUnknown, type FactSamples } from "@aether/core/internal/sites/facts/protocol";
import { textIn } from "@aether/system/internal/read-or-empty";
import { readBonds } from "../../../host/bonds.ts";
import type { DrbdState } from "../../../host/drbd.ts";
import type { AgentClock } from "../../ports.ts";
import { loadAdapter, readTool } from "./adapter.ts";
import { DrbdReader } from "./drbd-reader.ts";
import { adapterFiles, adaptersFolder, type FactPlaces } from "./places.ts";
import { Source, whyText, type Reading } from "./source.ts";

const kernelEveryMs = 5_000;
/** A quarter of the frame that carries them. */
const drbdCharsMax = 64 * 1024;

export class Collector {
  readonly #places: FactPlaces;
  readonly #clock: Pick<AgentClock, "now">;
  readonly #reader: DrbdReader;
  readonly #bonds: Source<readonly Bond[]>;
  readonly #drbd: Source<DrbdState>;
  /** By the adapter's file name. */
  #tools = new Map<string, Source<Awaited<ReturnType<typeof readTool>>>>();
  #facts: Facts | null = null;
  #quietUntil = 0;

  constructor(places: FactPlaces, clock: Pick<AgentClock, "now">) {
    this.#places = places;
    this.#clock = clock;
    this.#reader = new DrbdReader(places.root, () => this.#drbd.hurry());
    this.#bonds = new Source("the bonding driver", () => limitedBonds(usedBonds(places.root)), kernelEveryMs, clock.now());
    this.#drbd = new Source("drbdsetup", async () => limitedDrbd(await this.#reader.read()), kernelEveryMs, clock.now());
  }

  /** What the cluster is to know. Null before the first readings. */
  get facts(): Facts | null {
    return this.#facts;
  }

  samples(): FactSamples {
    const now = this.#clock.now();
    const drbd = this.#drbd.reading(now);
    const age = (key: string, reading: Reading<unknown> | null, more = 0) =>
      reading !== null && "value" in reading ? [[key, Math.round(reading.ageMs + more)] as const] : [];
    const ofTools = [...this.#tools].flatMap(([file, source]) => {
      const reading = source.reading(now);
      return age(`tool/${toolName(file)}`, reading, reading !== null && "value" in reading ? reading.value.ageMs : 0);
    });
    return {
      agesMs: Object.fromEntries([...age("bonds", this.#bonds.reading(now)), ...age("drbd", drbd), ...ofTools]),
      outOfSyncBytes: drbd !== null && "value" in drbd ? drbd.value.outOfSyncBytes : {},
    };
  }

  /** Starts the readings that are due, and returns whether `facts` has changed by those that have ended. */
  tick(): boolean {
    const now = this.#clock.now();
    const files = adapterFiles(this.#places).slice(0, factLimits.tools + 1);
    this.#tools = new Map(files.map((file) => [file, this.#tools.get(file) ?? this.#toolSource(file, now)]));
    for (const source of [this.#bonds, this.#drbd, ...this.#tools.values()]) void source.poll(now);
    const bonds = this.#bonds.reading(now);
    const drbd = this.#drbd.reading(now);
    const tools = this.#currentTools(now);
    if (bonds === null || drbd === null || tools === null || now < this.#quietUntil) return false;
    const facts = { bonds: "value" in bonds ? bonds.value : bonds, drbd: "value" in drbd ? drbd.value.devices : drbd, tools };
    const text = JSON.stringify(facts);
    if (text === JSON.stringify(this.#facts)) return false;
    // An agent may write 2 KB a second into the log. A link that flaps must leave room for the receipts of workloads.
    this.#facts = facts;
    this.#quietUntil = now + Math.min(20_000, text.length);
    return true;
  }

  stop(): void {
    this.#reader.stop();
  }

  /** The adapter is loaded for each reading, so a change of it needs no restart. */
  #toolSource(file: string, now: number) {
    const read = () => {
      const adapter = loadAdapter(join(adaptersFolder(this.#places), file));
      source.everyMs = adapter.everyMs;
      return readTool(toolName(file), adapter);
    };
    const source: Source<Awaited<ReturnType<typeof readTool>>> = new Source("it", read, 1_000, now);
    return source;
  }

  #currentTools(now: number): Facts["tools"] | null {
    if (this.#tools.size > factLimits.tools) return { unknown: `it has more than ${factLimits.tools} adapters` };
    const before = this.#facts === null || isUnknown(this.#facts.tools) ? [] : this.#facts.tools;
    const tools: Tool[] = [];
    for (const [file, source] of this.#tools) {
      const name = toolName(file);
      const reading = source.reading(now);
      if (reading === null && this.#facts === null) return null;
      if (reading === null) continue;
      const tool: Tool = "value" in reading ? reading.value.tool : { name, state: null, health: "unknown", why: reading.unknown };
      // A state that the adapter does not list may be a time or a counter. The first one stands for all that follow it.
      const first = before.find((one) => one.name === name && isUnlisted(one) && isUnlisted(tool));
      tools.push(first ?? { ...tool, why: whyText(tool.why) });
    }
    return tools;
  }
}

const isUnlisted = ({ state, health }: Tool): boolean => state !== null && health === "unknown";
const toolName = (file: string): string => file.slice(0, -".json".length).slice(0, factLimits.nameChars);

/** Loading the driver makes an empty bond0, unless `max_bonds` is 0. A bond that is off, and never had a port that sent, is no fault. */
const usedBonds = (root: string): readonly Bond[] =>
  readBonds(root).filter(({ name, ports }) => {
    const read = (file: string) => Number.parseInt(textIn(join(root, "sys/class/net", name, file)));
    // The lowest flag is IFF_UP.
    return ports.length > 0 || read("flags") % 2 !== 0 || read("statistics/tx_packets") !== 0;
  });

/** A member would refuse facts beyond the limits, and the last ones would stay in the log. A part of them could hide a fault. */
function limitedBonds(bonds: readonly Bond[]): readonly Bond[] {
  if (bonds.length <= factLimits.bonds && bonds.every(({ ports }) => ports.length <= factLimits.ports)) return bonds;
  throw new Error(`it has more than ${factLimits.bonds} bonds, or ports in one`);
}

function limitedDrbd(state: DrbdState): DrbdState {
  const { devices } = state;
  const fits = devices.length <= factLimits.devices && JSON.stringify(devices).length <= drbdCharsMax;
  if (!fits) throw new Error(`it has more than ${factLimits.devices} DRBD devices, or too many peers`);
  const isPlain = devices.every(
    ({ resource, role, disk, peers }) =>
      peers.length <= factLimits.peers &&
      [resource, ...peers.map(({ name }) => name)].every(({ length }) => length <= factLimits.nameChars) &&
      [role, disk, ...peers.flatMap((peer) => [peer.connection, peer.role, peer.replication, peer.disk])].every(
        ({ length }) => length <= factLimits.stateChars,
      ),
  );
  if (!isPlain) throw new Error("drbdsetup names a resource, a peer or a state that is too long");
  return state;
}
