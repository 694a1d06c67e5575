/** The records of the cluster's domain, for the endpoints of one view. */
import { isVisibleTo, type Endpoint } from "@aether/core/service/endpoint";
import { clusterDomain, instanceName, namesOf, portLabels, serviceName } from "@aether/core/service/naming";
import { addressData, nameBytes, questionName, recordBytes, srvData, types, words } from "./wire.ts";

/** Also of negative answers. */
const ttlSeconds = 1;
const cachedBytesMax = 4 * 2 ** 20;

/** Encoded records. The answers are for the name of the first question. */
export interface Records {
  readonly answers: readonly Buffer[];
  /** The addresses of SRV targets. */
  readonly additionals: readonly Buffer[];
}

const noData: Records = { answers: [], additionals: [] };
const soaData = Buffer.concat([
  nameBytes(clusterDomain),
  nameBytes(`hostmaster.${clusterDomain}`),
  words(0, 1, 0, 3_600, 0, 600, 0, 3_600, 0, ttlSeconds),
]);
export const soaRecord = recordBytes(nameBytes(clusterDomain), types.SOA, ttlSeconds, soaData);

export const isInZone = (name: string): boolean => name === clusterDomain || name.endsWith(`.${clusterDomain}`);

/** The endpoints that make a name exist: those that have it, and those with a name below it. */
interface Holders {
  readonly own: Endpoint[];
  readonly below: Endpoint[];
}

export class Zone {
  readonly #services: ReadonlyMap<string, Endpoint[]>;
  /** Every name without the domain. Most queries are for a service, and do without it. */
  #names: ReadonlyMap<string, Holders> | undefined;
  readonly #cache = new Map<string, Records | null>();
  #cachedBytes = 0;

  constructor(endpoints: Iterable<Endpoint>) {
    this.#services = Map.groupBy(endpoints, ({ service }) => service);
  }

  /** Null: for this tenant there is no such name, nor one below it (RFC 8020). `name` is in the zone. */
  lookUp(tenant: string | null, name: string, type: number): Records | null {
    const key = `${tenant ?? ""} ${type} ${name}`;
    let found = this.#cache.get(key);
    if (found !== undefined) return found;
    found = this.#find(tenant, name.slice(0, -clusterDomain.length - 1), type);
    if (this.#cachedBytes > cachedBytesMax) {
      this.#cache.clear();
      this.#cachedBytes = 0;
    }
    this.#cachedBytes += 400 + 200 * ((found?.answers.length ?? 0) + (found?.additionals.length ?? 0));
    this.#cache.set(key, found);
    return found;
  }

  #find(tenant: string | null, relative: string, type: number): Records | null {
    if (relative === "")
      return type === types.SOA ? { answers: [recordBytes(questionName, type, ttlSeconds, soaData)], additionals: [] } : noData;
    const [, labels = "", name = ""] = /^((?:_[a-z0-9-]+\.)?_(?:tcp|udp)\.)?(.*)$/s.exec(relative) ?? [];
    const { own = [], below = [] } = this.#holdersOf(name);
    const visible = own.filter((endpoint) => isVisibleTo(tenant, endpoint));
    if (labels === "") {
      if (visible.length === 0) return below.some((endpoint) => isVisibleTo(tenant, endpoint)) ? noData : null;
      return type === types.SRV ? srvRecords(visible, ({ ports }) => ports[0]) : addressRecords(visible, type);
    }
    const named = srvRecords(visible, ({ ports }) => ports.find((port) => `${portLabels(port)}.` === labels));
    if (type === types.SRV && named.answers.length > 0) return named;
    return visible.some(({ ports }) => ports.some((port) => `.${portLabels(port)}.`.endsWith(`.${labels}`))) ? noData : null;
  }

  #holdersOf(name: string): Partial<Holders> {
    const [first = ""] = name.split(".");
    if (name === serviceName(first)) return { own: this.#services.get(first) ?? [] };
    return (this.#names ??= indexOf([...this.#services.values()].flat())).get(name) ?? {};
  }
}

function indexOf(endpoints: readonly Endpoint[]): ReadonlyMap<string, Holders> {
  const names = new Map<string, Holders>();
  const holders = (name: string): Holders => {
    const found = names.get(name) ?? { own: [], below: [] };
    names.set(name, found);
    return found;
  };
  for (const endpoint of endpoints)
    for (const name of namesOf(endpoint)) {
      holders(name).own.push(endpoint);
      for (let dot = name.indexOf("."); dot >= 0; dot = name.indexOf(".", dot + 1))
        holders(name.slice(dot + 1)).below.push(endpoint);
    }
  return names;
}

/** ANY gets the addresses, as RFC 8482 allows. */
function addressRecords(endpoints: readonly Endpoint[], type: number): Records {
  const addresses = [...new Set(endpoints.map(({ host }) => host))].map(addressData);
  const asked = addresses.filter((address) => type === address.type || type === types.ANY);
  return { answers: asked.map((address) => recordBytes(questionName, address.type, ttlSeconds, address.data)), additionals: [] };
}

function srvRecords(
  endpoints: readonly Endpoint[],
  portOf: (endpoint: Endpoint) => { readonly port: number } | undefined,
): Records {
  // While an instance moves it has two endpoints, and a set of records has no duplicates.
  const [answers, additionals] = [new Map<string, Buffer>(), new Map<string, Buffer>()];
  for (const endpoint of endpoints) {
    const port = portOf(endpoint)?.port;
    if (port === undefined) continue;
    const [target, { type, data }] = [`${instanceName(endpoint)}.${clusterDomain}`, addressData(endpoint.host)];
    answers.set(`${target} ${port}`, recordBytes(questionName, types.SRV, ttlSeconds, srvData(port, target)));
    additionals.set(`${target} ${endpoint.host}`, recordBytes(nameBytes(target), type, ttlSeconds, data));
  }
  return { answers: [...answers.values()], additionals: [...additionals.values()] };
}
