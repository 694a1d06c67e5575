/** What `HOST=ADDRESS` makes of an entry of `[[hosts]]`. Each key that named the old address follows, and the others stay. Pure. */
import { repeatedKey } from "@aether/core/internal/config/hosts-rules";
import { loginPattern, withPort } from "@aether/core/internal/config/hosts-section";
import type { Host, HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { HostChange } from "../journal/publish.ts";

interface Overrides {
  readonly login?: string | undefined;
  readonly peerAddress?: string | undefined;
}

const example = "for example: aether cluster host set-address beta=192.0.2.22";

export function planAddressChanges(
  { inventory, nodePort }: HostsSettings,
  pairs: readonly string[],
  overrides: Overrides,
): readonly HostChange[] {
  if (pairs.length > 1 && (overrides.login ?? overrides.peerAddress) !== undefined)
    throw usage("--login and --peer-address are for one host", "run the command once for each");
  if (overrides.login !== undefined && !loginPattern.test(overrides.login))
    throw usage("--login takes [USER@]ADDRESS", "for example --login admin@192.0.2.22");
  const changes = pairs.map((pair) => {
    const [name, address, ...rest] = pair.split("=");
    if (address === undefined || rest.length > 0) throw usage(`${JSON.stringify(pair)} is not HOST=ADDRESS`, example);
    // An interrupted run may have named the host after its new address already.
    const from = inventory.find((host) => host.name === name) ?? inventory.find((host) => host.name === address);
    if (from === undefined)
      throw new Failure(exit.notFound, `there is no host ${JSON.stringify(name)}`, "see: aether cluster host list");
    return { from, to: moveHost(from, address, overrides, nodePort) };
  });
  for (const change of changes) {
    const otherChanges = changes.filter((other) => other !== change);
    if (otherChanges.some(({ from }) => from === change.from)) throw usage(`${change.from.name} is named twice`, example);
    const key = repeatedKey(change.to, [
      ...inventory.filter((host) => host !== change.from),
      ...otherChanges.map(({ to }) => to),
    ]);
    if (key !== null)
      throw new Failure(
        exit.rejected,
        `${change.from.name} would have the same ${key} as another host`,
        "see: aether cluster host list",
      );
  }
  return changes;
}

function moveHost(host: Host, given: string, overrides: Overrides, nodePort: number): Host {
  const address = completeAddress(given, host.address);
  const followingPeerAddress = host.peerAddress === host.address ? address : host.peerAddress;
  const peerAddress =
    overrides.peerAddress === undefined ? followingPeerAddress : completeAddress(overrides.peerAddress, host.peerAddress);
  if (isLoopback(hostPart(peerAddress)))
    throw usage(`no other node could reach ${peerAddress}`, "give an address of the host's network");
  const isNamedByAddress = withPort(host.name, nodePort) === host.address;
  const nameOfAddress = withPort(given, nodePort) === address ? given : address;
  const login = overrides.login ?? (host.login && moveLogin(host.login, hostPart(host.address), hostPart(address)));
  return { ...host, name: isNamedByAddress ? nameOfAddress : host.name, address, peerAddress, login };
}

const hostPart = (address: string): string => parseAddress(address)?.host ?? "";

function completeAddress(given: string, before: string): string {
  const address = withPort(given, parseAddress(before)?.port ?? 0);
  if (address === null) throw usage(`${JSON.stringify(given)} is no host name or IP address`, example);
  return address;
}

function moveLogin(login: string, from: string, to: string): string {
  const [, prefix = "", place = ""] = /^((?:ssh:\/\/)?(?:.*@)?)(.*)$/.exec(login) ?? [];
  if (!prefix.startsWith("ssh://")) return place.toLowerCase() === from ? prefix + to : login;
  const sshAddress = withPort(place, 22) ?? "";
  return hostPart(sshAddress) === from ? prefix + completeAddress(to, sshAddress) : login;
}

/** The other nodes restart first and together, because the quorum may need them all. Then each healthy member has a turn of its own. */
export function planRestarts(nodes: readonly string[], healthyMembers: readonly string[]): readonly (readonly string[])[] {
  const others = nodes.filter((node) => !healthyMembers.includes(node));
  const turns = nodes.filter((node) => healthyMembers.includes(node)).map((node) => [node]);
  return others.length === 0 ? turns : [others, ...turns];
}
