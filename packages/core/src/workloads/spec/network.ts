/** A machine's bridged NIC, in a network that an operator has declared (docs/guides/workloads/vm-networks.md). */
import type { Fault } from "../../config/toml/file.ts";
import type { WorkloadSpec } from "./spec.ts";

export function* networkFaults({ type, replicas, service, template: { vm, ports, uses } }: WorkloadSpec): Iterable<Fault> {
  if (vm?.network === undefined) return;
  const { mac, address } = vm.network;
  for (const [key, value] of Object.entries({ mac, address: address === "dhcp" ? undefined : address })) {
    if (value !== undefined && (type === "daemon" || replicas > 1 || service !== undefined))
      yield {
        path: ["template", "vm", "network", key],
        message: `several ${service === undefined ? "instances" : "releases"} cannot share ${value}`,
        hint: `leave ${key} out, and each gets its own`,
      };
  }
  if (vm.engine === "firecracker")
    yield { path: ["template", "vm", "network"], message: "firecracker cannot be bridged", hint: 'write engine = "qemu"' };
  if (uses !== undefined)
    yield {
      path: ["template", "uses"],
      message: "a bridged machine cannot reach lasting addresses, which exist only inside its node",
      hint: "use a route, or names in the site's DNS; see: aether service feed --help",
    };
  for (const [at, { host, to }] of ports.entries()) {
    const path = ["template", "ports", at];
    if (ports[at]?.private === true)
      yield {
        path: [...path, "private"],
        message: "no node can keep a bridged machine's port private",
        hint: "leave private out, and use a firewall in the guest",
      };
    if (host !== undefined)
      yield { path: [...path, "host"], message: "a bridged machine uses no port of its node", hint: `write to = ${host}` };
    else if (to === undefined)
      yield { path, message: "a bridged machine's port needs its number in the guest", hint: "for example: to = 80" };
  }
}

/** The rules of `mac` and of the MAC addresses in `[[nics]]`. */
export function* macFaults({ type, replicas, service, template: { vm } }: WorkloadSpec): Iterable<Fault> {
  if (vm?.mac !== undefined && vm.network !== undefined)
    yield { path: ["template", "vm", "mac"], message: "this machine's NIC is bridged", hint: "move mac into [network]" };
  const taken = new Set([vm?.mac, vm?.network?.mac]);
  for (const [at, { mac }] of (vm?.nics ?? []).entries()) {
    if (mac === undefined) continue;
    const path = ["template", "vm", "nics", at, "mac"];
    const hint = "leave mac out, and each gets its own";
    if (taken.has(mac)) yield { path, message: `two NICs cannot share ${mac}`, hint };
    else if (type === "daemon" || replicas > 1 || service !== undefined)
      yield { path, message: `several ${service === undefined ? "instances" : "releases"} cannot share ${mac}`, hint };
    taken.add(mac);
  }
}

/** Not even an operator gives a tenant's guest a port without a filter. */
export function* furtherNicFaults({ tenant, template: { vm } }: WorkloadSpec): Iterable<Fault> {
  if (vm?.nics !== undefined && tenant !== undefined)
    yield { path: ["template", "vm", "nics"], message: "a tenant's machine has no further NICs", hint: "use [network] alone" };
}
