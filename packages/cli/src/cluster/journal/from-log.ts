/** The parts of a journal that follow from the log alone. Pure. */
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import type { StoredConfiguration } from "@aether/core/internal/config/changes";
import { nodePortIn } from "@aether/core/internal/config/hosts-settings";
import { parseMemberSettings } from "@aether/core/internal/config/member-settings";
import { withHost } from "@aether/core/internal/kernel/address";
import type { Provider } from "@aether/core/internal/kernel/grammar";
import type { ClusterAnswer } from "../../base/context/api.ts";
import { stepNames, type Journal, type JournalNode } from "../../base/home/journal.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { LogFacts } from "./log-facts.ts";

/** The journal of a computer that has just been attached. It has no nodes yet. */
export function beginJournal(cluster: ClusterAnswer, earlier: Journal | null, now: number): Journal {
  const ownerId = cluster.recoveries?.[0]?.clusterId;
  return {
    format: 1,
    name: cluster.name,
    provider: cluster.provider as Provider,
    state: "ready",
    createdAt: now,
    ...settingsOf(cluster, earlier),
    identity: { clusterId: cluster.clusterId, nodes: [] },
    ...(ownerId !== undefined && { ownerId }),
    formed: true,
    step: { number: stepNames.length, name: "verify readiness", state: "done", at: now },
  };
}

export function settingsOf(
  { name, provider, configuration }: ClusterAnswer,
  earlier: Journal | null,
): Pick<Journal, "configuration" | "settings" | "cloud" | "hosts"> {
  const ofMembers = parseMemberSettings(configuration);
  const cloud = parseCloudSettings(configuration);
  if (ofMembers === null || (cloud === null && provider !== "hosts"))
    throw new Failure(
      exit.rejected,
      `the log of ${name} does not say how its nodes are made`,
      "first: aether cluster apply FILE",
    );
  const before = earlier?.settings.backup;
  // This computer's token must not go to another remote than the one that it was given for.
  const remoteToken = before?.remoteToken === true && before.remote === ofMembers.backup.remote;
  const settings = { ...ofMembers, backup: { ...ofMembers.backup, remoteToken }, basePort: null, dataDir: null };
  if (cloud !== null) return { configuration, settings, cloud };
  const stored = (configuration as StoredConfiguration)["cloud"]?.["bundle_url"]?.toString() ?? null;
  // A reference in the log is never resolved here, because it could name any variable of this computer.
  const bundleUrl = stored?.includes("${") === true ? (earlier?.hosts?.bundleUrl ?? null) : stored;
  return {
    configuration,
    settings,
    hosts: { inventory: earlier?.hosts?.inventory ?? [], nodePort: nodePortIn(configuration), bundleUrl },
  };
}

/** A node whose machine this computer knows stays as it is, because the vendor has told a newer address than the log may have. */
export function cloudNodesOf({ members, machines }: LogFacts, known: readonly JournalNode[]): readonly JournalNode[] {
  return members.map(({ name, member, address, publicHost }) => {
    const { attempt = 1, zone = "", size = "", id = null } = machines.find(({ node }) => node === name) ?? {};
    const before = known.find((node) => node.name === name);
    if (before?.machine?.dial != null && (id === null || before.machine.instance === id)) return before;
    // A private address here would pass for the vendor's answer, and stay when the log learns the public one.
    const dial = address === null || publicHost === undefined ? null : withHost(address, publicHost);
    return { name, member, address: address ?? "", seeds: [], machine: { attempt, zone, size, instance: id, dial } };
  });
}
