/**
 * Keeps names in somebody's zone by dynamic updates (RFC 2136). A TXT record marks each name that the feed has made. A feed is an
 * operator's standing order to publish the cluster's endpoints (the instances that serve) elsewhere.
 */
import { isDeepStrictEqual } from "node:util";
import type { Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";
import type { ZoneTarget } from "@aether/core/internal/delivery/discovery/feed-target";
import { instanceName, portLabels, serviceName } from "@aether/core/internal/delivery/discovery/naming";
import { addressData, classes, nameBytes, readName, recordBytes, srvData, types } from "../../agent/delivery/dns/wire.ts";
import type { Sink, SinkOptions } from "./sink.ts";
import { ZoneClient } from "./zone-client.ts";

/** For each name its records, each as "TYPE HEX". */
type Names = Map<string, Set<string>>;

interface Change {
  readonly prerequisites: readonly Buffer[];
  readonly updates: readonly Buffer[];
}

const ttlSeconds = 5;
/** BIND's default of `max-records-per-type`. The records of one name then also fit one message. */
const instancesMax = 100;
const updateBytesMax = 60_000;
const ownTypes: readonly number[] = [types.A, types.AAAA, types.SRV];
const empty = Buffer.alloc(0);

export class ZoneSink implements Sink {
  readonly #target: ZoneTarget;
  readonly #client: ZoneClient;
  readonly #mark: Buffer;
  /** The feed's own names as the zone holds them; undefined until the zone has been transferred. */
  #held: Names | undefined;
  /** Names that have records and lack the mark. They are never touched. */
  readonly #foreign = new Set<string>();

  constructor(target: ZoneTarget, { owner, secret = "", signal }: SinkOptions) {
    const mark = Buffer.from(`aether-feed=${owner}`);
    this.#target = target;
    this.#client = new ZoneClient(target, secret, signal);
    this.#mark = Buffer.concat([Buffer.from([mark.length]), mark]);
  }

  /** Makes the zone match the endpoints. Resolves with a note on the names that it had to leave out, or "". */
  async sync(endpoints: readonly Endpoint[]): Promise<string> {
    const held = (this.#held ??= await this.#transfer());
    const wanted = buildRecords(endpoints, this.#target.domain);
    const taken = [...wanted.keys()].filter((name) => this.#foreign.has(name));
    for (const name of taken) wanted.delete(name);
    let batch = new Array<Change>();
    let size = 0;
    for (const name of new Set([...wanted.keys(), ...held.keys()])) {
      const before = held.get(name);
      const after = wanted.get(name);
      if (isDeepStrictEqual(before, after)) continue;
      const change = this.#change(name, before === undefined, after);
      const bytes = [...change.prerequisites, ...change.updates].reduce((sum, { length }) => sum + length, 0);
      if (size > 0 && size + bytes > updateBytesMax) {
        await this.#update(batch);
        batch = [];
        size = 0;
      }
      batch.push(change);
      size += bytes;
    }
    if (size > 0) await this.#update(batch);
    this.#held = wanted;
    return taken.length === 0 ? "" : `left out, because somebody else has records there: ${taken.join(", ")}`;
  }

  /**
   * Replaces the records of one name; without `records` it removes them and the mark. A new name is made only if nobody has taken it
   * meanwhile. By RFC 2136, class NONE in a prerequisite means "not in use". In an update, class ANY deletes all records of a type, and
   * class NONE one record.
   */
  #change(name: string, isNew: boolean, records: ReadonlySet<string> | undefined): Change {
    const owner = nameBytes(name);
    const added = [...(records ?? [])].map((record) => {
      const [type, hex = ""] = record.split(" ");
      return recordBytes(owner, Number(type), ttlSeconds, Buffer.from(hex, "hex"));
    });
    if (isNew)
      return {
        prerequisites: [recordBytes(owner, types.ANY, 0, empty, classes.NONE)],
        updates: [recordBytes(owner, types.TXT, ttlSeconds, this.#mark), ...added],
      };
    const deleted = ownTypes.map((type) => recordBytes(owner, type, 0, empty, classes.ANY));
    return {
      prerequisites: [],
      updates: [...deleted, ...(records ? added : [recordBytes(owner, types.TXT, 0, this.#mark, classes.NONE)])],
    };
  }

  async #update(changes: readonly Change[]): Promise<void> {
    const prerequisites = changes.flatMap((one) => one.prerequisites);
    const updates = changes.flatMap((one) => one.updates);
    await this.#client.update(prerequisites, updates);
  }

  async #transfer(): Promise<Names> {
    const messages = await this.#client.transfer();
    const names: Names = new Map();
    const marked: Set<string> = new Set();
    for (const { bytes, answers } of messages)
      for (const { name, type, dataAt, end } of answers) {
        if (!name.endsWith(`.${this.#target.domain}`)) continue;
        // An SRV record's target, after 6 bytes of numbers, may be compressed. It is written out, so that it compares with the wanted one.
        const data =
          type === types.SRV
            ? Buffer.concat([bytes.subarray(dataAt, dataAt + 6), nameBytes(readName(bytes, dataAt + 6).name)])
            : bytes.subarray(dataAt, end);
        if (type === types.TXT && data.equals(this.#mark)) marked.add(name);
        add(names, name, ownTypes.includes(type) ? [{ type, data }] : []);
      }
    for (const name of names.keys()) if (!marked.has(name)) this.#foreign.add(name);
    return new Map([...names].filter(([name]) => marked.has(name)));
  }
}

/**
 * Each instance gets a name of its own. The first `instancesMax` of a service also stand under its shared name, and under one name for each
 * port.
 */
function buildRecords(endpoints: readonly Endpoint[], domain: string): Names {
  const names: Names = new Map();
  for (const [service, instances] of Map.groupBy(endpoints, (endpoint) => endpoint.service))
    for (const [at, endpoint] of instances.entries()) {
      const own = `${instanceName(endpoint)}.${domain}`;
      const shared = `${serviceName(service)}.${domain}`;
      const srv = ({ port }: { readonly port: number }) => ({ type: types.SRV, data: srvData(port, own) });
      const plain = [addressData(endpoint.host), ...endpoint.ports.slice(0, 1).map(srv)];
      add(names, own, plain);
      if (at >= instancesMax) continue;
      add(names, shared, plain);
      for (const port of endpoint.ports) add(names, `${portLabels(port)}.${shared}`, [srv(port)]);
    }
  return names;
}

function add(names: Names, name: string, records: readonly { readonly type: number; readonly data: Buffer }[]): void {
  const held = names.get(name) ?? new Set();
  for (const { type, data } of records) held.add(`${type} ${data.toString("hex")}`);
  names.set(name, held);
}
