/** Adds and removes the TXT records of ACME's DNS challenge, and waits until the zone's name servers have one. */
import { lookup, Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { AcmeZone, AnyZone, ChallengeRecord } from "@aether/core/internal/delivery/certificate/zone-events";
import { addressText, parseAddress, type HostPort } from "@aether/core/internal/kernel/address";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { classes, nameBytes, recordBytes, types } from "../../agent/delivery/dns/wire.ts";
import { ZoneClient } from "../dns/zone-client.ts";
import { cloudflareZone } from "./zones/cloudflare.ts";
import { repeatStep, type ZoneEditor } from "./zones/editor.ts";
import { hetznerZone } from "./zones/hetzner.ts";

/** Short, so that the ACME server's resolver does not keep the record of an earlier attempt. */
const ttlSeconds = 5;
const pollMs = { first: 250, max: 5_000 };
const queryLimits = { timeout: 2_000, tries: 2 };
const hostedEditors = { cloudflare: cloudflareZone, hetzner: hetznerZone };

export class ChallengeZone {
  readonly #name: string;
  readonly #zone: AnyZone;
  readonly #editor: ZoneEditor;
  readonly #signal: AbortSignal;

  constructor(name: string, zone: AnyZone, secret: string, signal: AbortSignal) {
    this.#name = name;
    this.#zone = zone;
    this.#editor =
      "provider" in zone ? hostedEditors[zone.provider](name, secret, signal) : dynamicUpdates(name, zone, secret, signal);
    this.#signal = signal;
  }

  add = (record: ChallengeRecord): Promise<void> => repeatStep(() => this.#editor.add(record), this.#signal);
  remove = (record: ChallengeRecord): Promise<void> => repeatStep(() => this.#editor.remove(record), this.#signal);

  /**
   * The ACME server may ask any name server, and a failed validation counts against its rate limits. So a server that still answers without
   * the record at the end of the wait fails the attempt. One that never answers does not: a firewall may keep only the leader from it.
   */
  async awaitPropagation(record: ChallengeRecord): Promise<void> {
    const endAt = performance.now() + this.#zone.propagationMs;
    let waiting = await this.#nameServers();
    for (let polls = 0; ; polls++) {
      const states = await Promise.all(waiting.map((server) => askFor(record, server)));
      const lagging = waiting.filter((_, at) => states[at] === "lacks");
      waiting = waiting.filter((_, at) => states[at] !== "has");
      const isOver = performance.now() >= endAt;
      if (waiting.length === 0) return this.#awaitOtherLocations();
      if (isOver && lagging.length === 0) return;
      if (isOver)
        throw new Error(
          `the name server ${lagging.map(addressText).join(" and ")} still lacks ${record.name}; ` +
            `check its zone transfers, or wait longer: aether ingress tls zone set ${this.#name} --propagation-timeout 10m`,
        );
      await sleep(backoffMs(pollMs.first, polls, pollMs.max), undefined, { signal: this.#signal });
    }
  }

  /** A provider's name server is many machines at one address, and the ACME server may meet a slower one than the leader. */
  async #awaitOtherLocations(): Promise<void> {
    if ("provider" in this.#zone)
      await sleep(Math.min(this.#zone.propagationMs / 12, 60_000), undefined, { signal: this.#signal });
  }

  async #nameServers(): Promise<readonly HostPort[]> {
    const { nameServers } = this.#zone;
    const servers = nameServers.length > 0 ? nameServers : await repeatStep(this.#editor.nameServers, this.#signal);
    return Promise.all(servers.map(resolveServer));
  }
}

/** RFC 2136, 2.5.1 and 2.5.4. */
function dynamicUpdates(name: string, zone: AcmeZone, secret: string, signal: AbortSignal): ZoneEditor {
  const client = new ZoneClient({ ...zone, zone: name }, secret, signal);
  return {
    add: (record) => client.update([], [txtBytes(record, ttlSeconds, classes.IN)]),
    remove: (record) => client.update([], [txtBytes(record, 0, classes.NONE)]),
    nameServers: () => findSecondaries(name, zone.server),
  };
}

/** The primary is left out of the zone's own list, since it has the record once it has taken the update. */
async function findSecondaries(zoneName: string, server: string): Promise<readonly string[]> {
  const primary = await resolveServer(server);
  const resolver = resolverAt(primary);
  // A server that only takes updates may refuse questions.
  const names = await resolver.resolveNs(zoneName).catch(() => new Resolver(queryLimits).resolveNs(zoneName));
  const hostOf = async (name: string): Promise<string | undefined> =>
    (await resolver.resolve4(name).catch(() => []))[0] ?? (await lookup(name).catch(() => undefined))?.address;
  const hosts = new Set(await Promise.all(names.map(hostOf)));
  return [...hosts].flatMap((host) => (host === undefined || host === primary.host ? [] : addressText({ host, port: 53 })));
}

const txtBytes = ({ name, value }: ChallengeRecord, ttl: number, recordClass: number): Buffer =>
  recordBytes(nameBytes(name), types.TXT, ttl, Buffer.from([value.length, ...Buffer.from(value)]), recordClass);

async function resolveServer(address: string): Promise<HostPort> {
  const { host = address, port = 53 } = parseAddress(address) ?? {};
  return { host: (await lookup(host)).address, port };
}

/** Each question gets a new resolver, which has cached nothing. */
function resolverAt(server: HostPort): Resolver {
  const resolver = new Resolver(queryLimits);
  resolver.setServers([addressText(server)]);
  return resolver;
}

async function askFor({ name, value }: ChallengeRecord, server: HostPort): Promise<"has" | "lacks" | "silent"> {
  try {
    return (await resolverAt(server).resolveTxt(name)).some((parts) => parts.join("") === value) ? "has" : "lacks";
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === "ENOTFOUND" || code === "ENODATA" ? "lacks" : "silent";
  }
}
