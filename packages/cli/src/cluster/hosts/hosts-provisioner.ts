/** The steps of a bootstrap that differ for provider hosts: check the hosts, choose the nodes, install them and start them. */
import { makeHostsProvider } from "@aether/cloud/internal/hosts";
import { nodeOf } from "@aether/cloud/internal/hosts/installations";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import type { Identity } from "../provision/identity.ts";
import type { Provisioner } from "../provision/machines.ts";
import { awaitNodes, refuseOtherPlan } from "../provision/provision.ts";
import type { Bootstrap, Did } from "../provision/steps.ts";
import { packAhead } from "../../base/bundle/host-bundle.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { counted } from "../../base/terminal/counted.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import { startDaemons } from "./daemons.ts";
import { Installer, pasteHint } from "./installer.ts";
import { firstNodes, hostOfNode } from "./placement.ts";
import type { HostWarning } from "../../base/nodes/host-reports.ts";
import { refuseUnfit } from "./preflight.ts";

/** Evaluates the hosts of the first nodes; a spare one may be off. */
export async function preflightHosts(
  b: Pick<Bootstrap, "plan" | "steps" | "folder" | "shell">,
  settings: HostsSettings,
  ignored: readonly string[],
): Promise<Did<CloudProvider>> {
  const { steps, plan } = b;
  const instances = openHosts(settings, b.folder, b.shell);
  const result = makeHostsProvider(instances);
  const { state, identity, formed } = steps.journal;
  if (state === "forming" && identity !== null) refuseOtherPlan(b);
  if (formed || state !== "forming") return { result, detail: "nothing is to be installed" };
  const hosts = (identity?.nodes ?? firstNodes(settings, plan.size)).map((node) => hostOfNode(settings, node));
  const { configuration } = plan;
  const warn = (text: string): void => steps.warn(text);
  const report = (text: string): void => steps.inform(text);
  const onWarned = (checks: readonly HostWarning[]): void => void steps.hostWarnings.push(...checks);
  packAhead(hosts, b.folder);
  report("checking the hosts and the ports between them");
  return { result, detail: await refuseUnfit(instances, { hosts, members: [], ignored, configuration, warn, onWarned, report }) };
}

export function makeHostsProvisioner(settings: HostsSettings): Provisioner {
  /** The ids of the instances that earlier runs made; null until this run makes any. */
  let earlier: readonly string[] | null = null;
  const hostsOf = (b: Bootstrap): HostInstances => openHosts(settings, b.folder, b.shell);
  return {
    chooseNodes: async ({ plan }) => firstNodes(settings, plan.size),
    provision: async (b, identity) => {
      // Once the cluster is formed, a missing installation means a lost disk. Such a node can only come back as a new member.
      if (b.steps.journal.formed) return { result: null, detail: "already there" };
      earlier = (await onHosts(() => hostsOf(b).records())).map(({ id }) => id);
      return provision(b, hostsOf(b), identity);
    },
    start: (b, identity) => start(b, hostsOf(b), identity),
    rollBack: (b) => rollBack(b, hostsOf(b), earlier),
  };
}

async function provision(b: Bootstrap, hosts: HostInstances, { nodes }: Identity): Promise<Did<null>> {
  const installer = await Installer.open(hosts, b.steps.journal, b.folder, b.secret);
  b.steps.inform(`installing on ${nodes.map(({ host }) => host?.name).join(", ")}`);
  const places = await sideBySide(nodes, async (node) => {
    const host = hostOfNode(hosts.options.settings, node);
    const isNew = await installer.install(node);
    const place = `${node.name} on ${host.name}`;
    if (host.login === null) return `${place} (${pasteHint(host)})`;
    return isNew ? place : `${place} (already there)`;
  });
  return { result: null, detail: places.join(", ") };
}

async function start(b: Bootstrap, hosts: HostInstances, identity: Identity): Promise<Did<Identity>> {
  const { nodes } = identity;
  const { journal } = b.steps;
  const report = (text: string): void => b.steps.inform(text);
  if (journal.formed) await startDaemons(hosts, journal, report);
  else {
    const installer = await Installer.open(hosts, journal, b.folder, b.secret);
    const byHand = nodes.map((node) => hostOfNode(hosts.options.settings, node)).find(({ login }) => login === null);
    report(byHand === undefined ? "waiting for the daemons, to enrol them" : `see: aether cluster host command ${byHand.name}`);
    await sideBySide(nodes, (node) => installer.enrol(node, nodes, b.waitMs));
  }
  await awaitNodes(b.provider, nodes, { context: identity.context, withinMs: b.waitMs, inform: report });
  return { result: identity, detail: `answers from ${counted(nodes.length, "daemon")}` };
}

/**
 * Uninstalls what this run installed; `earlier` lists what was there before. A host that cannot be cleaned keeps its record, for the next
 * run or for destroy.
 */
export async function rollBack({ steps }: Bootstrap, hosts: HostInstances, earlier: readonly string[] | null): Promise<void> {
  const made = earlier === null ? [] : (await hosts.records()).filter(({ id }) => !earlier.includes(id));
  if (steps.journal.formed && made.length > 0) {
    // The rest of a formed cluster could neither reach a quorum nor be formed again.
    const logins = await Promise.allSettled(made.map(({ host }) => hosts.claimOn(hosts.hostNamed(host))));
    if (earlier?.length !== 0 || logins.some(({ status }) => status === "rejected"))
      return steps.warn(
        "not rolled back: only a part of the formed cluster could be removed; run this again, or: aether cluster destroy",
      );
  }
  await sideBySide(made, (record) =>
    hosts.delete(record.id).then(
      () => steps.warn(`rolled back: ${nodeOf(record)} is removed from ${record.host}`),
      (error: Error) => steps.warn(`not rolled back: ${nodeOf(record)} on ${record.host}: ${error.message}`),
    ),
  );
  if (made.length === 0 || (await hosts.records()).length > 0) return;
  // Every disk is gone, and with it all Raft votes and any restored backup. So the next run may safely form the cluster again.
  await steps.write(({ fromBackup }) => ({
    formed: false,
    ...(fromBackup && { fromBackup: { ...fromBackup, restoration: null, restored: null } }),
  }));
}
