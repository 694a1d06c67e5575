/**
 * The DNS records of the cluster's domain, for a fixed set of endpoints. An endpoint is the host and ports of one healthy instance.
 * Below the domain, the names are SERVICE.service, SERVICE.SLOT.instance, POOL.pool, SERVICE.POOL.pool, NAME.APPLICATION.app and
 * SLOT.NAME.APPLICATION.app. Each may follow `_PORT._tcp.` or `_PORT._udp.`, to ask for the SRV record of a named port. SERVICE is a name of
 * the application that asks, or else an id.
 */
import { isVisibleTo, type Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";
import {
  applicationServiceName,
  clusterDomain,
  instanceName,
  poolName,
  portLabels,
  serviceName,
} from "@aether/core/internal/delivery/discovery/naming";
import { ApplicationNames } from "./application-names.ts";
import { addressData, nameBytes, questionName, recordBytes, srvData, types, words } from "./wire.ts";

/** The TTL of all records, and of negative answers. */
const ttlSeconds = 1;
const cachedBytesMax = 4 * 2 ** 20;

/** Encoded records. The answers are for the name of the first question. */
export interface Records {
  readonly answers: readonly Buffer[];
  /** The addresses of SRV targets. */
  readonly additionals: readonly Buffer[];
}

/** The answer for a name that exists, but has no record of the type that was asked for. */
const noData: Records = { answers: [], additionals: [] };
const soaData = Buffer.concat([
  nameBytes(clusterDomain),
  nameBytes(`hostmaster.${clusterDomain}`),
  // Serial, refresh, retry, expiry and the TTL of negative answers, each as two words of 16 bits.
  words(0, 1, 0, 3_600, 0, 600, 0, 3_600, 0, ttlSeconds),
]);
export const soaRecord = recordBytes(nameBytes(clusterDomain), types.SOA, ttlSeconds, soaData);

export const isInZone = (name: string): boolean => name === clusterDomain || name.endsWith(`.${clusterDomain}`);

/** The endpoints that make a name exist: those that have it, and those with a name below it. */
interface Holders {
  readonly own?: readonly Endpoint[];
  readonly below?: readonly Endpoint[];
  /** Answers for an instance's name while none of `own` does. */
  readonly placed?: Endpoint | undefined;
}

/** What the private network changes. */
export interface ZoneAccess {
  readonly isVisibleTo: typeof isVisibleTo;
  /** The instance in this slot, which is in lower case, from its placement on. */
  readonly findPlaced?: ((service: string, slot: string) => Endpoint | undefined) | undefined;
}

export class Zone {
  readonly #services: ReadonlyMap<string, readonly Endpoint[]>;
  readonly #serves: (endpoint: Endpoint) => boolean;
  readonly #names: ApplicationNames;
  readonly #access: ZoneAccess;
  /** Indexes that are built on first use. Most queries name a service or an instance, and need none of them. */
  #endpoints: readonly Endpoint[] | undefined;
  #slots: ReadonlyMap<string, readonly Endpoint[]> | undefined;
  #pools: ReadonlyMap<string, readonly Endpoint[]> | undefined;
  readonly #cache = new Map<string, Records | null>();
  #cachedBytes = 0;

  /** A zone caches its answers. Make a new one when `services`, `names` or the results of `serves` change. */
  constructor(
    services: ReadonlyMap<string, readonly Endpoint[]>,
    serves = (_endpoint: Endpoint) => true,
    names = new ApplicationNames(),
    access: ZoneAccess = { isVisibleTo },
  ) {
    this.#services = services;
    this.#serves = serves;
    this.#names = names;
    this.#access = access;
  }

  /** Null: for this tenant there is no such name, nor one below it (RFC 8020). `name` is in the zone. */
  lookUp(tenant: string | null, name: string, type: number, scope?: string): Records | null {
    const key = `${tenant ?? ""} ${scope ?? ""} ${type} ${name}`;
    let found = this.#cache.get(key);
    if (found !== undefined) return found;
    found = this.#find(tenant, scope, name.slice(0, -clusterDomain.length - 1), type);
    if (this.#cachedBytes > cachedBytesMax) {
      this.#cache.clear();
      this.#cachedBytes = 0;
    }
    this.#cachedBytes += 400 + 200 * ((found?.answers.length ?? 0) + (found?.additionals.length ?? 0));
    this.#cache.set(key, found);
    return found;
  }

  /** `relative` is the name without the cluster's domain. */
  #find(tenant: string | null, scope: string | undefined, relative: string, type: number): Records | null {
    if (relative === "")
      return type === types.SOA ? { answers: [recordBytes(questionName, type, ttlSeconds, soaData)], additionals: [] } : noData;
    // `labels` is the prefix of an SRV query, such as `_http._tcp.`, or only its protocol, or empty.
    const [, labels = "", name = ""] = /^((?:_[a-z0-9-]+\.)?_(?:tcp|udp)\.)?(.*)$/s.exec(relative) ?? [];
    const { own = [], below = [], placed } = this.#holdersOf(scope, name);
    const targetOf = (endpoint: Endpoint) => this.#targetOf(scope, endpoint);
    const isOffered = (endpoint: Endpoint): boolean => this.#access.isVisibleTo(tenant, endpoint) && this.#serves(endpoint);
    const visible = own.filter(isOffered);
    if (visible.length === 0 && placed !== undefined && this.#access.isVisibleTo(tenant, placed)) visible.push(placed);
    if (labels === "") {
      if (visible.length === 0) return below.some(isOffered) ? noData : null;
      return type === types.SRV ? srvRecords(visible, targetOf, ({ ports }) => ports[0]) : addressRecords(visible, type);
    }
    const named = srvRecords(visible, targetOf, ({ ports }) => ports.find((port) => `${portLabels(port)}.` === labels));
    if (type === types.SRV && named.answers.length > 0) return named;
    // A name with such a prefix exists if some port's labels are these, or end with them.
    return visible.some(({ ports }) => ports.some((port) => `.${portLabels(port)}.`.endsWith(`.${labels}`))) ? noData : null;
  }

  /** Parses a name of the forms that core's `naming.ts` makes. Parsing saves indexing all names after each change. */
  #holdersOf(scope: string | undefined, name: string): Holders {
    const [first = "", ...rest] = name.split(".");
    if ((rest.at(-1) ?? first) === "app") return this.#holdersInApplication(name.split(".").slice(0, -1));
    const id = this.#names.resolve(scope, first);
    const instances = this.#instancesOf(id);
    if (name === "service" || name === "instance" || name === "pool") return { below: this.#all() };
    if (name === serviceName(first)) return { own: instances };
    if (name === `${first}.instance`)
      return { below: (this.#slots ??= Map.groupBy(this.#all(), ({ slot }) => slot.toLowerCase())).get(first) ?? [] };
    if (rest.at(-1) === "instance")
      return {
        own: instances.filter(({ slot }) => instanceName({ service: first, slot }) === name),
        placed: this.#findPlaced(id, rest.slice(0, -1).join(".")),
      };
    if (rest.at(-1) !== "pool") return {};
    const pools = (this.#pools ??= Map.groupBy(this.#all(), poolName));
    return {
      own: [...(pools.get(name) ?? []), ...instances.filter((one) => poolName(one) === rest.join("."))],
      // A pool's name may have dots.
      below: [...pools].flatMap(([pool, endpoints]) => (pool.endsWith(`.${name}`) ? endpoints : [])),
    };
  }

  /** `labels` stand before "app". A daemon's slot is a node's name, which may have dots. */
  #holdersInApplication(labels: readonly string[]): Holders {
    const [application, name, ...slotLabels] = labels.toReversed();
    if (application === undefined || name === undefined)
      return { below: this.#names.idsIn(application).flatMap((id) => this.#instancesOf(id)) };
    const id = this.#names.idOf(application, name);
    const instances = this.#instancesOf(id);
    const asked = slotLabels.toReversed().join(".");
    if (asked === "") return { own: instances };
    return { own: instances.filter(({ slot }) => slot.toLowerCase() === asked), placed: this.#findPlaced(id, asked) };
  }

  #findPlaced(id: string | undefined, slot: string): Endpoint | undefined {
    return id === undefined ? undefined : this.#access.findPlaced?.(id, slot);
  }

  #instancesOf(id: string | undefined): readonly Endpoint[] {
    return (id === undefined ? undefined : this.#services.get(id)) ?? [];
  }

  /** The target of an SRV record: a name that leads to this instance also when the same client asks for it. Undefined if there is none. */
  #targetOf(scope: string | undefined, endpoint: Endpoint): string | undefined {
    if (!this.#names.isShadowed(scope, endpoint.service)) return instanceName(endpoint);
    const named = this.#names.serviceOf(endpoint.service);
    return named && `${endpoint.slot.toLowerCase()}.${applicationServiceName(named)}`;
  }

  #all(): readonly Endpoint[] {
    return (this.#endpoints ??= [...new Set([...this.#services.values()].flat())]);
  }
}

/** ANY gets the addresses, as RFC 8482 allows. */
function addressRecords(endpoints: readonly Endpoint[], type: number): Records {
  const addresses = [...new Set(endpoints.map(({ host }) => host))].map(addressData);
  const asked = addresses.filter((address) => type === address.type || type === types.ANY);
  return { answers: asked.map((address) => recordBytes(questionName, address.type, ttlSeconds, address.data)), additionals: [] };
}

function srvRecords(
  endpoints: readonly Endpoint[],
  targetOf: (endpoint: Endpoint) => string | undefined,
  portOf: (endpoint: Endpoint) => { readonly port: number } | undefined,
): Records {
  // While an instance moves it has two endpoints, and a set of records has no duplicates.
  const answers = new Map<string, Buffer>();
  const additionals = new Map<string, Buffer>();
  for (const endpoint of endpoints) {
    const port = portOf(endpoint)?.port;
    const instance = targetOf(endpoint);
    if (port === undefined || instance === undefined) continue;
    const target = `${instance}.${clusterDomain}`;
    const { type, data } = addressData(endpoint.host);
    answers.set(`${target} ${port}`, recordBytes(questionName, types.SRV, ttlSeconds, srvData(port, target)));
    additionals.set(`${target} ${endpoint.host}`, recordBytes(nameBytes(target), type, ttlSeconds, data));
  }
  return { answers: [...answers.values()], additionals: [...additionals.values()] };
}
