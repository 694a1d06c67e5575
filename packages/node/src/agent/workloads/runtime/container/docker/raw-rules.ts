/**
 * From version 28 on, Docker guards published ports in the chain PREROUTING of the table raw (filterDirectAccess and
 * filterPortMappedOnLoopback in moby). Without these rules nothing stops, but a neighbouring host can route packets to a container's own
 * address, or to a port that is published on loopback. The table has no jump that shows a flush, so each rule is looked for by itself.
 */

export interface RawRule {
  /** A line of iptables-save(8). */
  readonly line: string;
  /** Of the container whose ports it guards. */
  readonly address: string;
}

interface PublishedPort {
  /** Such as "127.0.0.1 tcp 8080". */
  readonly listener: string;
  /** Of its container. */
  readonly address: string;
}

/** An ACCEPT is Docker's exception for a trusted interface, and stands before its DROP. */
const rawRule = /^-A PREROUTING -d ([\d.]+)\/32 (?:! )?-i \S+ (?:-p (\w+) -m \w+ --dport (\d+) )?-j (?:DROP|ACCEPT)$/;
const translation = /^-A DOCKER (?:-d ([\d.]+)\/32 )?.*-p (\w+) .*--dport (\d+) -j DNAT --to-destination ([\d.]+):/;

/** The lines of the table `raw` that guard a port which the table `nat` publishes. The table filter guards all other ports. */
export function findRawRules(raw: readonly string[], nat: readonly string[]): readonly RawRule[] {
  const ports = listPublishedPorts(nat);
  const addresses = new Set(ports.map(({ address }) => address));
  const addressByListener = new Map(ports.map(({ listener, address }) => [listener, address]));
  return raw.flatMap((line) => {
    const [, target, protocol, port] = rawRule.exec(line) ?? [];
    if (target === undefined) return [];
    const address = addresses.has(target) ? target : addressByListener.get(`${target} ${protocol} ${port}`);
    return address === undefined ? [] : { line, address };
  });
}

export function listPublishedPorts(nat: readonly string[]): readonly PublishedPort[] {
  return nat.flatMap((line) => {
    const [, host = "0.0.0.0", protocol, port, address] = translation.exec(line) ?? [];
    return address === undefined ? [] : { listener: `${host} ${protocol} ${port}`, address };
  });
}
