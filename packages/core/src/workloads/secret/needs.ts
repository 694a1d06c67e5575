import { arePortsPrivate, networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import { storeFor } from "../secret-store/state.ts";
import { isolationNeeds } from "../placement/isolation.ts";
import { requiredCapabilities } from "../spec/required-capabilities.ts";
import { asksForInterface, needsPrivateNetwork, ownNetworkNeed, privateNetworkNeed } from "../spec/private-network.ts";
import { needsPortFilter, privatePortsNeed } from "../spec/private-ports.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { fetchNeed, purposeOf } from "./names.ts";
import { sealedAt } from "./state.ts";
import { tenants } from "../tenant/state.ts";
import { vmNetworks } from "../network/state.ts";

/** A workload's needs in this cluster: for a secret that members can give, a node needs no file, but must be able to fetch it. */
export function needsIn(world: World, spec: WorkloadSpec, workload = "", generated: readonly string[] = []): readonly string[] {
  const { template, tenant } = spec;
  const isGiven = (path: string): boolean =>
    purposeOf(path) === undefined && (generated.includes(path) || (sealedAt(world, path) ?? storeFor(world, path)) !== undefined);
  const networkNames = [template.vm?.network?.name ?? [], template.vm?.nics?.map(({ network }) => network) ?? []].flat();
  const networks = networkNames.flatMap((name) => world.get(vmNetworks, name)?.row ?? []);
  const needs = [
    ...requiredCapabilities(template, tenant),
    ...isolationNeeds(world, workload),
    ...closureNeeds(world, spec),
    ...vlanNeeds(world, spec),
    ...(asksForInterface(template) ? [ownNetworkNeed] : []),
    ...networks.map((network) => `network:${network.interface ?? ""}:${network.vlan ?? ""}`),
  ];
  const asked = new Set(needs.map((need) => (isSecretNeed(need) && isGiven(need.slice("secret:".length)) ? fetchNeed : need)));
  const unasked = new Set([...asked].filter(isSecretNeed).slice(fileNeedsMax));
  return [...asked].filter((need) => !unasked.has(need));
}

/** A bid names the needs that its node lacks, and must fit into one frame. The start finds a further file that is missing. */
const fileNeedsMax = 200;
const isSecretNeed = (need: string): boolean => need.startsWith("secret:");

/** What keeps strangers and other tenants from the workload's ports, and it from theirs. */
function closureNeeds(world: World, spec: WorkloadSpec): readonly string[] {
  if (networkSettingsOf(world)?.mode === "enforcing") return needsPrivateNetwork(spec) ? [privateNetworkNeed] : [];
  return needsPortFilter(spec.template, spec.tenant ?? null, arePortsPrivate(world)) ? [privatePortsNeed] : [];
}

/** A process never joins its tenant's VLAN, and a bridged machine has the network that it names. */
function vlanNeeds(world: World, { template, tenant }: WorkloadSpec): readonly string[] {
  const vlan = tenant === undefined ? null : (world.get(tenants, tenant)?.row.vlan ?? null);
  if (vlan === null || template.kind === "process" || template.vm?.network !== undefined) return [];
  return supports(world, "vlanNeeds") ? [`vlan:${vlan}:${template.kind}`] : [];
}
