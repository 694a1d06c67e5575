/**
 * `aether cluster status`: the members, and above them a summary of all that needs attention.
 *
 * The exit code depends on the quorum alone: 0 while it holds, even if members are down or their states differ, and 5 (not ready) otherwise.
 * People need the status most when the cluster is unwell. So a summary that cannot be read is left out, and does not fail the command.
 * 1. A tenant's person is refused before any member is asked.
 * 2. The members and most summaries are read at the same time.
 * 3. If the members' answers show no quorum, a read through the cluster checks whether one holds out of this computer's sight.
 *    If none does, the vendor is asked which machines are left.
 * 4. The saved context learns new addresses of members, and the summaries that depend on step 2 are read.
 */
import type { DisruptionShown } from "@aether/core/internal/maintenance/disruption/routes";
import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import type { RotationShown } from "@aether/core/internal/identity/rotation/routes";
import { isRunning } from "@aether/core/internal/identity/rotation/transitions";
import { renderAgents } from "./agents-text.ts";
import { renderBackups, type BackupsView } from "./backups-text.ts";
import { renderCloudInstances } from "../cloud/cloud-instances-text.ts";
import { clientOf, type Api, type CloudInstancesAnswer } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { fencesRoute } from "../../fencing/fence/api.ts";
import { renderFences } from "../../fencing/fence/text.ts";
import { orNull } from "../../base/placement/read.ts";
import { findRotation } from "../../identity/rotation/read.ts";
import { renderRunningRotation } from "../../identity/rotation/text.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { clearScreen } from "../../base/terminal/screen.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { connectContext, resolveContext, type Connection } from "../../base/context/connection.ts";
import { findExpiring, renderExpiring, type Expiring } from "./expiring.ts";
import { keepEndpoints } from "../journal/keep-endpoints.ts";
import { findLaggingAgents, renderLaggingAgents, type LaggingAgents } from "./lagging-agents.ts";
import { ownTenant, mayBeScoped } from "../../base/pki/person.ts";
import { findDisruption } from "../../base/members/disruption.ts";
import { printable } from "../../base/terminal/printable.ts";
import { viewCluster, type ClusterView, type MemberView } from "../../base/members/members.ts";
import { findPromotions, renderPromotions, type Promotion } from "./promotions-text.ts";
import { renderNotes } from "./status-notes.ts";
import { readUpgrade, renderUpgrade, runningId, upgradeStatus, type UpgradeStatus } from "./versions.ts";
import { countWorkloads, renderWorkloads, type WorkloadCounts } from "./workloads-text.ts";
import { serversFirst } from "@aether/core/internal/monitoring/health/wording";
import {
  adviceText,
  mayBeOnHosts,
  startBringsBack,
  viewWithMachines,
  type QuorumAdvice,
} from "../../base/members/lost-quorum.ts";
import { renderHistory } from "./history-text.ts";

/** The members and the summaries printed above them. A part is null or absent if no member reported it, or if it has nothing to show. */
export type StatusView = ClusterView & {
  readonly backup: BackupsView | null;
  /** What to do about a lost quorum, for a cluster on machines. */
  readonly advice?: QuorumAdvice;
  readonly upgrade?: UpgradeStatus | null;
  /** Agents that run another version than the members. */
  readonly laggingAgents?: LaggingAgents;
  /** A rotation of the cluster secret, only while it runs. */
  readonly rotation?: RotationShown;
  /** The planned outage of a member that is under way. */
  readonly disruption?: DisruptionShown;
  /** Certificates that expire within a month. */
  readonly expiring?: readonly Expiring[];
  readonly workloads?: WorkloadCounts;
  readonly fences?: readonly FenceShown[];
  /** Replicas of volumes that wait for a person to promote them. */
  readonly promotions?: readonly Promotion[];
  /** A cloud's machines. Absent outside a cloud, and null if they could not be read. */
  readonly fleet?: CloudInstancesAnswer | null;
};

type Paint = Shell["paint"];

/** The reads of summaries have a short time limit, so that a cluster without a quorum is shown soon. */
const readTimeoutMs = 2_000;
const watchIntervalMsDefault = 1_000;

export const run: Run = async (call, shell) => {
  if (call.switched("watch")) return watch(call, shell);
  const view = await fetchStatus(call, shell);
  shell.out(formatStatus(view, call, shell));
  return view.quorum.holds ? exit.done : exit.notReady;
};

/** Prints the status again and again, each time over a new connection. A lost quorum does not end the loop; an error or Ctrl-C does. */
async function watch(call: Invocation, shell: Shell): Promise<never> {
  const intervalMs = call.duration("interval") ?? watchIntervalMsDefault;
  for (;;) {
    const view = await fetchStatus(call, shell);
    // JSON, and text that goes to a pipe or a file, is appended instead.
    const redrawsScreen = shell.outIsTerminal && call.output !== "json";
    shell.out((redrawsScreen ? clearScreen : "") + formatStatus(view, call, shell));
    await new Promise((resolve) => setTimeout(resolve, intervalMs));
  }
}

// Reading the status

async function fetchStatus(call: Invocation, shell: Shell): Promise<StatusView> {
  const context = await resolveContext(call, shell);
  const tenant = await ownTenant(context);
  // Every member would refuse a tenant's person, and that would look like a lost quorum.
  if (tenant !== undefined) {
    const message = `the people of tenant ${tenant} may not see the cluster's status`;
    throw new Failure(exit.rejected, message, `see: aether tenant show ${tenant}`);
  }
  const connection = await connectContext(context);
  try {
    // This read fails with the true cause for somebody who has access only to some applications.
    if (await mayBeScoped(context)) await clientOf(connection.api).health.member();
    return await readStatus(connection, shell);
  } finally {
    connection.close();
  }
}

/**
 * `viewCluster` asks each member by itself, and succeeds even if none answers; it fails only if this computer's files cannot be read, or its
 * certificate is revoked. Each read of a summary gives null or nothing when its request fails.
 */
async function readStatus(connection: Connection, shell: Shell): Promise<StatusView> {
  const { api } = connection;
  const [lastUpgrade, firstView, backup, workloads, fences, rotation, disruption] = await Promise.all([
    readUpgrade(api, "stale"),
    viewCluster(connection, shell.home),
    fetchBackups(api),
    countWorkloads(api, readTimeoutMs),
    orNull(allItems(api, fencesRoute, { stale: true, timeoutMs: readTimeoutMs })),
    findRotation(api, readTimeoutMs),
    findDisruption(api, readTimeoutMs),
  ]);
  const { view, advice } = await viewWithMachines(await withHiddenQuorum(firstView, connection, shell.home), connection, shell);
  // A replaced cloud machine has another address. The command writes it into a context that Aether made or imported.
  await keepEndpoints(shell, connection.context, view.members);
  const expiring = await findExpiring(connection, shell.home, view.members);
  const laggingAgents = await findLaggingAgents(api, view);
  // The list of volumes is read only if a workload lacks instances, as one does that waits for the promotion of a replica.
  const promotions = lacksInstances(workloads) ? await findPromotions(api, readTimeoutMs) : [];
  const status: StatusView = {
    ...view,
    backup,
    ...(advice && { advice }),
    upgrade: upgradeStatus(view, lastUpgrade),
    ...(rotation !== null && isRunning(rotation.phase) && { rotation }),
    ...(laggingAgents && { laggingAgents }),
    ...(disruption && { disruption }),
    ...(workloads && { workloads }),
    ...(fences !== null && fences.items.length > 0 && { fences: fences.items }),
    ...(promotions.length > 0 && { promotions }),
    ...(expiring.length > 0 && { expiring }),
  };
  return isInCloud(view) ? { ...status, fleet: await fetchCloudInstances(api) } : status;
}

/**
 * This computer may reach too few members to see a quorum, although they reach each other. If at least one voter answers, the command tries
 * a read that a quorum has to confirm. When that read succeeds, the quorum holds, whatever the count of answering voters says.
 */
async function withHiddenQuorum(view: ClusterView, connection: Connection, home: string): Promise<ClusterView> {
  if (view.quorum.holds || view.quorum.answering === 0) return view;
  const confirmedRead = await orNull(clientOf(connection.api).cluster.get({ timeoutMs: readTimeoutMs }));
  if (confirmedRead === null) return view;
  // The members are asked again, because those that were starting a moment ago may be there by now.
  const newView = await viewCluster(connection, home);
  return { ...newView, quorum: { ...newView.quorum, holds: true } };
}

/** The state of the backups, without the list of the backups themselves. */
async function fetchBackups(api: Api): Promise<BackupsView | null> {
  const answer = await orNull(clientOf(api).backups.list({ query: { limit: 1 }, timeoutMs: readTimeoutMs }));
  if (answer === null) return null;
  const { backups: _listed, ...state } = answer;
  return state;
}

const fetchCloudInstances = (api: Api): Promise<CloudInstancesAnswer | null> =>
  orNull(clientOf(api).instances.list({ query: { consistency: "stale" }, timeoutMs: readTimeoutMs }));

const isInCloud = ({ members }: ClusterView): boolean => members.some(({ machine }) => machine !== undefined);

const lacksInstances = (workloads: WorkloadCounts | undefined): boolean =>
  workloads?.["waiting"] !== undefined || workloads?.["degraded"] !== undefined;

// Printing the status

const formatStatus = (view: StatusView, call: Invocation, shell: Shell): string =>
  call.output === "json" ? `${JSON.stringify(view)}\n` : renderStatus(view, shell, call.output === "wide");

/** The status for people. Each part is whole lines, or empty if it has nothing to show. */
export function renderStatus(view: StatusView, shell: Pick<Shell, "paint" | "columns">, wide: boolean): string {
  const { paint } = shell;
  return [
    `${headline(view, paint)}\n`,
    `${quorumText(view, paint)}   ${agreementText(view, paint)}\n`,
    view.backup === null ? "" : renderBackups(view.backup, Date.now(), paint),
    renderHistory(view.members, Date.now()),
    renderAgents(view, paint),
    renderWorkloads(view.workloads, paint),
    renderFences(view.fences ?? [], paint),
    renderPromotions(view.promotions ?? [], paint),
    "\n",
    view.fleet ? renderCloudInstances(view.fleet, Date.now(), paint) : "",
    renderUpgrade(view.upgrade ?? null),
    renderLaggingAgents(view.laggingAgents),
    renderRunningRotation(view.rotation),
    view.disruption ? `${printable(view.disruption.message)}; no other member is taken down meanwhile\n` : "",
    renderNotes(view, paint),
    renderExpiring(view.expiring ?? [], paint),
    renderTable(memberColumns(view, paint), view.members, wide, shell.columns),
    view.quorum.holds ? "" : `${paint("bold", "next:")} ${adviceWithoutQuorum(view)}\n`,
  ].join("");
}

function headline({ name, leader, term, index, members }: ClusterView, paint: Paint): string {
  const leaderText = leader === null ? paint("red", "none") : paint("bold", leader);
  const versions = [...new Set(members.flatMap((member) => member.version ?? []))];
  const versionText = versions.length === 0 ? "" : `   version ${versions.join(", ")}`;
  return `cluster ${paint("bold", name)}   leader ${leaderText}   term ${term}   index ${index}${versionText}`;
}

function quorumText({ quorum }: ClusterView, paint: Paint): string {
  const counts = `${quorum.answering} of ${quorum.voters} voters answer, ${quorum.needed} needed`;
  return quorum.holds ? paint("green", `quorum holds: ${counts}`) : paint("red", `NO QUORUM: ${counts}`);
}

/** Whether the members have the same state. `digests.equal` is null if no two differ, but not all answered for the same index of the log. */
function agreementText({ digests, members }: ClusterView, paint: Paint): string {
  if (digests.equal === true) return paint("green", `states equal at index ${digests.index}`);
  if (digests.equal === false) return paint("red", `STATES DIFFER at index ${digests.index}`);
  const reason = members.some((member) => member.answers) ? "members are at different indexes" : "no member answers";
  return paint("dim", `states not compared: ${reason}`);
}

/** `otherCluster`: no member answers, and a member of a cluster with the same CA and another id does. */
function adviceWithoutQuorum({ otherCluster, advice, members }: StatusView): string {
  if (advice !== undefined) return adviceText(advice);
  if (otherCluster === true) return "another cluster answers there, as after a recovery: ask an operator for a new access file";
  const first = mayBeOnHosts({ members }) ? `${serversFirst()}: aether cluster start` : startBringsBack;
  return `${first}; if their disks are lost for good: aether cluster recover --help`;
}

/** A `wide` column shows only with `-o wide`. A narrow terminal drops the columns that have a `spare` rank. */
function memberColumns(view: ClusterView, paint: Paint): readonly Column<MemberView>[] {
  return [
    { title: "NODE", cell: (member) => (member.name === view.leader ? paint("bold", member.name) : member.name) },
    { title: "ID", cell: (member) => String(member.id ?? "-"), right: true, spare: 5 },
    { title: "ROLE", cell: (member) => roleText(member, paint) },
    { title: "DUTY", cell: (member) => dutyWord(member.duty) },
    { title: "CONTACT", cell: (member) => (member.contact === "reachable" ? member.contact : paint("yellow", member.contact)) },
    { title: "APPLIED", cell: (member) => String(member.applied ?? "-"), right: true },
    { title: "LAG", cell: (member) => String(member.lag ?? "-"), right: true, spare: 1 },
    { title: "ADDRESS", cell: (member) => member.address ?? "-", spare: 2 },
    ...providerColumns(view, paint),
    { title: "VERSION", cell: (member) => runningId(member) ?? "-", wide: true },
    { title: "DATA", cell: (member) => member.dataDir ?? "-", wide: true },
    { title: "MACHINE", cell: (member) => member.machine?.id ?? "-", wide: true },
    { title: "SILENCE", cell: (member) => member.silence ?? "", wide: true },
  ];
}

/** Where the members run: on the user's own hosts, in a cloud, or else as processes. One member of a kind decides for the whole table. */
function providerColumns(view: ClusterView, paint: Paint): readonly Column<MemberView>[] {
  const isOnHosts = view.members.some((member) => member.host !== undefined);
  if (isOnHosts) return [{ title: "HOST", cell: (member) => member.host ?? "-", spare: 1 }];
  const instance: Column<MemberView> = { title: "INSTANCE", cell: (member) => instanceText(member, paint), spare: 4 };
  if (isInCloud(view))
    return [
      { title: "PUBLIC", cell: (member) => member.publicHost ?? "-", wide: true },
      { title: "ZONE", cell: (member) => member.machine?.zone ?? "-", spare: 3 },
      { title: "SIZE", cell: (member) => member.machine?.size ?? "-", spare: 6 },
      instance,
    ];
  return [{ title: "PID", cell: (member) => String(member.pid ?? "-"), right: true, spare: 6 }, instance];
}

function roleText({ reach, role }: MemberView, paint: Paint): string {
  if (reach === "here") return role;
  // A cloud machine that the leader hears, but this computer does not reach, still serves the cluster. So it is only a warning.
  if (reach === "elsewhere") return paint("yellow", "not reachable from here");
  return paint("red", "silent");
}

/** The state of the member's machine. A fault adds the cloud vendor's error code or, without a code, the kind of the fault. */
function instanceText({ state, machine }: MemberView, paint: Paint): string {
  const fault = machine?.fault ?? null;
  if (fault === null) return state ?? "-";
  return paint("red", `${state ?? "-"}: ${fault.code === "" ? fault.tag : fault.code}`);
}
