/** What the cluster of a backup had and a new one lacks, each with the command that brings it back. */
import type { Profile } from "@aether/core/internal/kernel/labels";
import type { Desired } from "@aether/core/internal/cluster/agent/events";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { isBoundAgent } from "@aether/core/internal/cluster/agent/restore";
import { agents as agentTable, isMemberName } from "@aether/core/internal/cluster/agent/state";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { localSettingsBeside } from "@aether/core/internal/delivery/ingress/defaults";
import { defaultSettings, type EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { services, type ServiceRow } from "@aether/core/internal/delivery/application/state";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import { isMachineDrain, isOperationDrain } from "@aether/core/internal/cluster/member/borrowed-drain";
import type { LooseEnd } from "@aether/core/internal/maintenance/restore/ongoing-work";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { writerOf } from "@aether/core/internal/storage/volume/state";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import { applicationVolumeIds, isShared } from "@aether/core/internal/workloads/spec/storage";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { timeFlags } from "../../delivery/ingress/entrance-settings.ts";
import { counted } from "../../base/terminal/counted.ts";

type Test = (id: string) => boolean;
/**
 * What is left to do for one thing of the backup; null if nothing is. `wanted` is its desired state, whose type each noun declares for
 * itself. `isGone`: whether a node's agent ended with the old cluster.
 * `hasRepository`: whether a workload, or a user of an application's volume, has one. `applications`: see {@link mapApplications}.
 */
type Describe = (
  id: string,
  wanted: never,
  isGone: Test,
  hasRepository: Test,
  applications: ReadonlyMap<string, string>,
  nameOfVolume: (id: string) => string,
) => LooseEnd | null;
type Workload = {
  readonly spec: {
    readonly service?: string;
    readonly application?: string;
    readonly backup?: { readonly repository?: unknown };
    readonly template?: Pick<Template, "kind" | "volumes">;
  };
  readonly state: string;
};

/** By noun, in the order in which to type the commands. */
const descriptions: Readonly<Record<string, Describe>> = {
  agent: (id, { duty, reason, revoked, profile }: Desired, isGone) => {
    if (duty === "gone" || revoked) return null;
    const flags = isGone(id) ? profileFlags(profile) : [];
    if (flags.length > 0) return { what: `the labels of ${id}`, command: commandLine("node label", id, ...flags) };
    const isLeftDrained = !isGone(id) && duty === "drained" && (isOperationDrain(reason) || isMachineDrain(reason));
    return isLeftDrained
      ? { what: `${id} stays drained, for ${reason} does not go on`, command: commandLine("node undrain", id) }
      : null;
  },
  entrance: (id, { settings, closing }: { settings: EntranceSettings; closing: boolean }, isGone) =>
    closing || !isGone(id) ? null : describeEntrance(id, settings),
  volume: (id, row: VolumeRow, isGone, hasRepository, applications, nameOfVolume) => {
    if (!row.used || !isGone(row.node) || isShared(row.driver)) return null;
    const name = nameOfVolume(id);
    const what = `the data of volume ${name}, which was on ${row.node}`;
    const user = row.shortName === undefined ? writerOf({ id, row }) : id;
    const application = applications.get(user);
    const command = application === undefined ? commandLine("volume restore", name) : commandLine("app restore", application);
    return hasRepository(user)
      ? { what, command }
      : {
          what: `${what}; its workload names no repository, so it waits until you give the data up`,
          command: commandLine("volume remove", name),
        };
  },
  workload: (id, { spec, state }: Workload, _isGone, hasRepository) =>
    !hasRepository(id) || state === "removed" || spec.service !== undefined
      ? null
      : { what: `the list of backups of each volume of ${id}`, command: "aether volume backup list VOLUME --refresh" },
  receiver: (id) => ({ what: `receiver ${id} is paused`, command: commandLine("alert receiver resume", id) }),
  feed: (id) => ({
    what: `feed ${id}; its settings are in feeds/ of the backup`,
    command: `${commandLine("service feed set", id)} --help`,
  }),
  chassis: (id) => ({
    what: `chassis ${id}; its settings are in chassis/ of the backup`,
    command: `${commandLine("machine chassis set", id)} --help`,
  }),
  "trust-rule": (id) => ({
    what: `the pipeline of trust rule ${id} needs the new addresses, and its rule may be suspended`,
    command: "aether operator trust list",
  }),
  "metrics-export": () => ({ what: "the export of metrics", command: "aether cluster otlp set URL" }),
};

/** No backup holds these, so it cannot say whether there were any. */
const neverBackedUp: readonly LooseEnd[] = [
  { what: "all people but you", command: "aether operator add NAME" },
  { what: "the login provider, if there was one", command: "aether operator oidc set --help" },
  { what: "join tokens, if there were any", command: "aether agent token create" },
];

/**
 * Call it after the restore, which has checked the things' shapes. `agents`: how many the new cluster's file starts.
 * `hasMemberEntrances`: whether the new members open entrances by themselves.
 */
export function leftBehind(
  things: readonly WantedThing[],
  agents = 0,
  hasMemberEntrances = false,
  hasDefaultPolicy = false,
  nameOfVolume = (id: string): string => id,
): readonly LooseEnd[] {
  const missing = hasMemberEntrances ? things.filter((thing) => !isUsualMemberEntrance(thing)) : things;
  const byNoun = Map.groupBy(missing, ({ noun }) => noun);
  const allAgents = byNoun.get(agentTable.name) ?? [];
  // Members' agents and the provider's agents are bound to the old cluster and ended with it. The others joined by hand, and are restored.
  const restoredAgents = new Set(allAgents.filter(({ id, wanted }) => !isBoundAgent(id, wanted)).map(({ id }) => id));
  const madeByProvider = allAgents.filter(
    ({ id, wanted }) => !restoredAgents.has(id) && !isMemberName(id) && (wanted as Desired).duty !== "gone",
  ).length;
  const scale = {
    what: `${counted(madeByProvider, "agent")} that the provider had made`,
    command: `aether cluster scale --agents ${madeByProvider}`,
  };
  const backedUp = new Set(
    byNoun.get(workloads.name)?.flatMap(({ id, wanted }) => {
      const { backup, template = { volumes: [] } } = (wanted as Workload).spec;
      const isCovered = backup?.repository !== undefined || (hasDefaultPolicy && template.volumes.length > 0);
      return isCovered ? [id, ...applicationVolumeIds(template)] : [];
    }),
  );
  const tests = [
    (node: string) => !restoredAgents.has(node),
    (workload: string) => backedUp.has(workload),
    mapApplications(byNoun.get(services.name) ?? [], byNoun.get(workloads.name) ?? []),
    nameOfVolume,
  ] as const;
  const described = Object.entries(descriptions).flatMap(([noun, describe]) =>
    (byNoun.get(noun) ?? []).flatMap(({ id, wanted }) => describe(id, wanted as never, ...tests) ?? []),
  );
  return [...(madeByProvider > agents ? [scale] : []), ...mergeByCommand(described), ...neverBackedUp];
}

/** The application whose restore brings the data back, by the id of a workload or of an application's volume. */
function mapApplications(allServices: readonly WantedThing[], allWorkloads: readonly WantedThing[]): ReadonlyMap<string, string> {
  const byService = new Map(allServices.map(({ id, wanted }) => [id, (wanted as Pick<ServiceRow, "application">).application]));
  const applications = new Map<string, string>();
  for (const { id, wanted } of allWorkloads) {
    const { service = "", application = byService.get(service), template } = (wanted as Workload).spec;
    // A backup of an application leaves out the disks of virtual machines.
    if (application === undefined || template === undefined || template.kind === "vm") continue;
    for (const user of [id, ...applicationVolumeIds(template)]) applications.set(user, application);
  }
  return applications;
}

/** One `app restore` brings back all volumes of its application, and a second one would replace them again. */
function mergeByCommand(ends: readonly LooseEnd[]): readonly LooseEnd[] {
  const byCommand = Map.groupBy(ends, ({ command }) => command);
  return Array.from(byCommand, ([command, same]) => ({ what: same.map(({ what }) => what).join("; "), command }));
}

function isUsualMemberEntrance({ noun, id, wanted }: WantedThing): boolean {
  if (noun !== entrances.name || !isMemberName(id)) return false;
  const { settings } = wanted as { readonly settings: EntranceSettings };
  const { address, httpPort, httpsPort } = defaultSettings;
  const usualPlace = isUsualLocally(settings) ? { address, httpPort, httpsPort } : { address };
  return entranceFlags({ ...settings, ...usualPlace }).length === 0;
}

/** A local cluster opens its entrances on loopback, at ports that need no root. */
function isUsualLocally({ address, httpPort, httpsPort }: EntranceSettings): boolean {
  const usual = localSettingsBeside([]);
  return address.startsWith("127.") && httpPort === usual.httpPort && httpsPort === usual.httpsPort;
}

/** A new member has another address. The load balancers may be another vendor's, and their PROXY protocol would shut visitors out. */
function describeEntrance(node: string, settings: EntranceSettings): LooseEnd {
  const { loadBalancers = [], trustedProxies: _networks, proxyProtocol: _protocol, ...withoutBalancers } = settings;
  const address = isMemberName(node) ? defaultSettings.address : settings.address;
  const portable = { ...(loadBalancers.length === 0 ? settings : withoutBalancers), address };
  const balancers =
    loadBalancers.length === 0 ? "" : `; it was behind ${loadBalancers.join(", ")}, so add the flags for your load balancer`;
  return {
    what: `the entrance on ${node}${isMemberName(node) ? ", with its settings" : ""}${balancers}`,
    command: commandLine("ingress open", node, ...entranceFlags(portable)),
  };
}

const commandLine = (command: string, ...words: readonly string[]): string =>
  ["aether", command, ...words.map((word) => (/^[\w.:/=@-]+$/.test(word) ? word : quoted(word)))].join(" ");

/** `--flag value` for each that has a value. */
const formatFlags = (
  values: Readonly<Record<string, string | number | false | undefined | readonly string[]>>,
): readonly string[] =>
  Object.entries(values).flatMap(([flag, value]) =>
    value === undefined || value === false ? [] : [value].flat().flatMap((one) => [`--${flag}`, String(one)]),
  );

const withUnit = (amount: number | undefined, unit: string): string | undefined =>
  amount === undefined ? undefined : `${amount}${unit}`;

const profileFlags = ({ labels, limits, pool, class: kind }: Profile): readonly string[] => [
  ...Object.entries(labels).map(([key, value]) => `${key}=${value}`),
  ...formatFlags({
    class: kind !== "default" && kind,
    pool: pool !== "default" && pool,
    "max-cpu": withUnit(limits.cpuMillis, "m"),
    "max-memory": withUnit(limits.memoryBytes, "B"),
    "max-disk": withUnit(limits.diskBytes, "B"),
  }),
];

function entranceFlags(settings: EntranceSettings): readonly string[] {
  const { virtual, trustedProxies, limits = {} } = settings;
  const unusual = (key: "address" | "httpPort" | "httpsPort" | "proxy") =>
    settings[key] !== defaultSettings[key] && settings[key];
  return formatFlags({
    address: unusual("address"),
    "http-port": unusual("httpPort"),
    "https-port": unusual("httpsPort"),
    proxy: unusual("proxy"),
    "virtual-address": virtual?.address,
    interface: virtual?.interface,
    "router-id": virtual?.routerId,
    "trusted-proxy": trustedProxies?.length === 0 ? "none" : trustedProxies,
    "proxy-protocol": settings.proxyProtocol && "on",
    "max-header-size": withUnit(limits.headerBytes, "B"),
    ...Object.fromEntries(Object.entries(timeFlags).map(([flag, key]) => [flag, withUnit(limits[key], "ms")])),
  });
}
