/** The address of a new cluster's member. It cannot be changed later, so nothing is guessed where several would do. */
import { isIP } from "node:net";
import type { NetworkInterfaceInfo } from "node:os";
import { LauncherFault } from "../../launcher/events.ts";

type Interfaces = Readonly<Record<string, readonly Pick<NetworkInterfaceInfo, "address" | "internal">[] | undefined>>;

/** Of Docker, libvirt and Kubernetes, which an earlier component may have brought. */
const virtual = /^(?:docker|br-[0-9a-f]{12}|virbr|veth|cni|flannel|cali|cilium|kube-|vxlan\.|tunl)/;

export function chooseOwnAddress(interfaces: Interfaces, given: string | undefined): string {
  const all = Object.entries(interfaces).flatMap(([name, found = []]) =>
    found.flatMap(({ address, internal }) => (internal || /^(?:fe80:|169\.254\.)/.test(address) ? [] : [{ name, address }])),
  );
  if (given !== undefined && all.some(({ address }) => address === given)) return given;
  const real = all.flatMap(({ name, address }) => (virtual.test(name) ? [] : [address]));
  const [only, ...others] = real.some((address) => isIP(address) === 4) ? real.filter((address) => isIP(address) === 4) : real;
  if (only === undefined) throw new LauncherFault("component", "this host has no network address", "give it a fixed one");
  if (given === undefined && others.length === 0) return only;
  const message = given === undefined ? "this host has several addresses" : `${given} is not an IP address of this host`;
  throw new LauncherFault("component", message, `add --set address=ADDRESS with the one for other nodes: ${real.join(", ")}`);
}
