/** The end of step 12 where the members run workloads: their agents are on duty, and their entrances are reached from here. */
import { dialFromHere } from "@aether/cloud/internal/hosts/port-checks";
import { buildMachineSpec } from "@aether/cloud/internal/contract/machine";
import { zonesOf } from "@aether/core/internal/config/cloud-settings";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { addressText, parseAddress } from "@aether/core/internal/kernel/address";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf, type Api } from "../../base/context/api.ts";
import { checkWhenInstalled, forEachNode, formatSummary, omitRepeatedWarnings } from "../../base/nodes/host-reports.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { connectContext } from "../../base/context/connection.ts";
import { dialOf, type JournalNode } from "../../base/home/journal.ts";
import { absentAgents, untilNone, type AgentWork } from "../provision/agents.ts";
import { isLocalPlan } from "../provision/cluster-plan.ts";
import type { Identity } from "../provision/identity.ts";
import { openLocalEntrances } from "../provision/member-entrances.ts";
import type { Bootstrap } from "../provision/steps.ts";
import { readEntrances } from "../../delivery/ingress/entrances.ts";
import { verifyNetwork } from "./verify-network.ts";
import { printable } from "../../base/terminal/printable.ts";

interface Roles {
  readonly runsWorkloads?: boolean;
  readonly entrances?: readonly string[];
}

/** An entrance that does not serve, or that a firewall hides, is a warning: the cluster is made, and another command fixes that. */
export async function verifyMemberRoles(b: Bootstrap, { context, nodes }: Identity): Promise<Roles> {
  const { agents, entrances } = memberRolesIn(b.plan.configuration);
  // What an operator has drained or closed in a finished cluster is not waited for.
  if (b.steps.journal.state === "ready") return {};
  if (!agents) return { runsWorkloads: false };
  const connection = await connectContext(context);
  try {
    const w = { connection, withinMs: b.waitMs, inform: (text: string) => b.steps.inform(text) };
    const { featureLevel } = await clientOf(connection.api).cluster.get();
    if (isBelowFloor(featureLevel)) {
      b.steps.warn("bundle_url or the image has a release that is too old for this command; next: aether cluster upgrade");
      return { runsWorkloads: false };
    }
    const names = nodes.map(({ name }) => name);
    const hint = "an agent's log is on its machine: sudo journalctl -u aetherd-agent; then run this again";
    if (b.plan.cloud !== null) w.inform("the machines install their packages, and then start their agents");
    await untilNone(w, "the members' agents are on duty", hint, () => absentAgents(w, names));
    warnOfIdentity(b);
    if (!isLocalPlan(b.plan)) await verifyNetwork(b, connection.api);
    await checkHosts(b, connection.api, nodes);
    if (!entrances) return { runsWorkloads: true };
    if (isLocalPlan(b.plan)) await openLocalEntrances(w, names);
    const started = await awaitEntrances(w, names);
    const urls = (await Promise.all(nodes.map((node) => reach(b, node, started.get(node.name))))).flat();
    return { runsWorkloads: true, ...(urls.length > 0 && { entrances: urls }) };
  } finally {
    connection.close();
  }
}

/** The nodes of a local cluster share one host. If a check cannot run, the cluster is made all the same. */
async function checkHosts({ plan, steps, waitMs }: Bootstrap, api: Api, nodes: readonly JournalNode[]): Promise<void> {
  steps.inform("checking the hosts");
  const names = nodes.map(({ name }) => name);
  const hostOf = new Map(nodes.map(({ name, host }) => [name, host?.name]));
  const check = (name: string) => checkWhenInstalled(api, name, waitMs, (text) => steps.inform(text));
  try {
    const reports = await forEachNode(isLocalPlan(plan) ? names.slice(0, 1) : names, check, () => undefined);
    steps.hostSummary = formatSummary(
      reports,
      reports.map((each) => omitRepeatedWarnings(each, hostOf.get(each.name), steps.hostWarnings)),
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
}

function warnOfIdentity({ plan: { cloud }, steps }: Bootstrap): void {
  if (
    cloud === null ||
    buildMachineSpec(cloud, { zone: zonesOf(cloud)[0] ?? "", size: cloud.instanceType }).identity === undefined
  )
    return;
  steps.warn(
    `a workload that runs as root on a member can use the machine's identity at ${cloud.provider}; for code that you do not trust, apply ` +
      "[members] agents = false, then: aether cluster scale --agents 1",
  );
}

async function awaitEntrances(w: AgentWork, names: readonly string[]): Promise<ReadonlyMap<string, EntranceShown>> {
  let found = new Map<string, EntranceShown>();
  await untilNone(w, "the entrances have started", "see: aether ingress list; then run this again", async () => {
    found = new Map((await readEntrances(w.connection.api)).entrances.map((one) => [one.node, one]));
    return names.filter((name) => !["serving", "failed"].includes(found.get(name)?.state ?? ""));
  });
  return found;
}

/** Its URL for this computer, which in a cloud has the public address; none, with a warning, when it is not reached. */
async function reach(b: Bootstrap, node: JournalNode, entrance: EntranceShown | undefined): Promise<readonly string[]> {
  if (entrance?.state !== "serving") {
    const remedy = `if a port is taken, choose others: aether ingress open ${node.name} --http-port N --https-port N`;
    b.steps.warn(`the entrance ${node.name} does not serve: ${printable(entrance?.message ?? "")}; ${remedy}`);
    return [];
  }
  const { httpPort: port, httpsPort } = entrance.settings;
  const address = addressText({ host: isLocalPlan(b.plan) ? entrance.host : (parseAddress(dialOf(node))?.host ?? ""), port });
  const dialError = await dialFromHere(address, null);
  if (dialError === null) return [`http://${address.replace(/:80$/, "")}`];
  const network = networkSettingsIn(b.plan.configuration);
  const between = network?.mode === "enforcing" ? `UDP port ${network.port}` : "20000 to 31999";
  const remedy = `let ports ${port} and ${httpsPort} in at the firewall, and ${between} between the nodes`;
  b.steps.warn(`the entrance ${node.name} is not reached at ${address} from here (${dialError}); ${remedy}`);
  return [];
}
