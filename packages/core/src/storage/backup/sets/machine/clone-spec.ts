/** The spec of a clone: that of its source, without what two machines cannot share. */
import type { Template, WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { isReader } from "../../../../workloads/spec/storage.ts";

/** MAC addresses, the host name, cloud-init's instance id and the SMBIOS UUID derive from the instance's name, and so are new anyway. */
export function cloneSpec(source: WorkloadSpec, template: Template): WorkloadSpec {
  const { service: _service, application: _application, before: _before, limitsRollouts: _limits, ...spec } = source;
  const ports = template.ports.map(({ host, ...port }) => (host === undefined ? port : { to: host, ...port }));
  const volumes = template.volumes.map((entry) => {
    const { from: _from, volume: _volume, ...own } = entry;
    return isReader(entry) ? entry : own;
  });
  return {
    ...spec,
    type: spec.type === "daemon" ? "service" : spec.type,
    replicas: 1,
    template: { ...template, ports, volumes, ...(template.vm && { vm: withoutAddresses(template.vm) }) },
  };
}

type Machine = NonNullable<Template["vm"]>;

/** cloud-init's network configuration may name the source's addresses. Without it the guest asks by DHCP. */
const withoutAddresses = ({ networkConfig: _config, network, mac: _mac, nics, ...vm }: Machine): Machine => ({
  ...vm,
  ...(nics && { nics: nics.map(({ mac: _nicMac, ...nic }) => nic) }),
  ...(network && { network: { name: network.name, ...(network.address === "dhcp" && { address: "dhcp" }) } }),
});

/** The keys of the file that `cloneSpec` leaves out. */
export const keysNotCloned = ({ ports, vm }: Template): readonly string[] =>
  Object.entries({
    "ports.host": ports.some(({ host }) => host !== undefined),
    "network.mac": vm?.network?.mac !== undefined,
    "network.address": (vm?.network?.address ?? "dhcp") !== "dhcp",
    mac: vm?.mac !== undefined,
    "nics.mac": vm?.nics?.some(({ mac }) => mac !== undefined) === true,
    "cloud_init.network_config": vm?.networkConfig !== undefined,
  }).flatMap(([key, isSet]) => (isSet ? key : []));
