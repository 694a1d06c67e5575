/**
 * Where a queued job on a volume can run, or what it waits for. It goes to the volume's own node, its `home`. Without one that answers, a
 * job that needs only the backup repository goes to the best bidder.
 */
import { agentSupports } from "../../cluster/agent/state.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore, noBidText } from "../../workloads/bid/score.ts";
import { supports, theCluster } from "../../cluster/cluster/state.ts";
import { appCopies } from "../../delivery/app-copy/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { isOpen, migrations } from "../../migration/vm/state.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { findCandidate, ineligibility } from "../../workloads/placement/eligibility.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { workloadOfVolume, isApplicationVolume, leadOf } from "../../workloads/placement/volume-users.ts";
import { migratedEntries } from "../claim/volume-claims.ts";
import { VolumeJobDelayed, VolumeJobOrdered } from "../job/events.ts";
import { drillTemplateOf } from "../job/drill-template.ts";
import { faultCharsMax, isSnapshotTask } from "../job/limits.ts";
import type { JobTask } from "../job/shapes.ts";
import {
  copyTargetsOf,
  disksOf,
  parentOf,
  replacesData,
  stemsOfJob,
  usesRepository,
  volumeJobs,
  type VolumeJob,
  type VolumeJobRow,
} from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { backendOf, type BackupPolicy } from "../../workloads/spec/backup.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { isShared, roomFor, slotOf, storageOf, type Storage, driverNeed, anyCloudDisk } from "../../workloads/spec/storage.ts";
import { runningSpecOf, specOfVolume } from "../volume/replicas.ts";
import { computeDrillRoom } from "./drills.ts";
import { secretTerms } from "./data-secrets.ts";
import { keepingTerms } from "./replaced-data.ts";
import { findJobBefore, isUpkeep, roundTerms } from "./rounds.ts";
import { keptCopyRefusal, listSiblings } from "./set-aside.ts";
import { catalogOf } from "./state.ts";
import {
  borrowsClusterSecrets,
  declarationOf,
  excludedFoldersOf,
  isBeingDeletedOn,
  needsData,
  resolveBackupPolicy,
  listSnapshots,
} from "./target.ts";
import { diskTermsOf } from "./sets/machine/disks.ts";
import { openMoveOf } from "../../migration/volume/state.ts";
import { findMismatch, volumesOfGroup } from "../claim/volume-group.ts";
import { groupOfVolume } from "../claim/application-volumes.ts";
import { areInStep, listInStep, setLabelTerms, withHooksOnce } from "./sets/jobs.ts";
import { listKeptSets } from "./sets/retention.ts";
import { ownerTerms, replacedClusterTerms } from "./owner.ts";
import { requestFlush } from "./point-in-time/flush.ts";
import { serviceTerms } from "./point-in-time/service-terms.ts";
import { timelineTerms } from "./timeline.ts";
import { findAgentFault } from "./agent-fault.ts";
import { findWitness, isInClusterStorage, storageTerms } from "./repositories/access.ts";
import { locateRepository, repositoryOf, sharedRepository } from "../job/repository-names.ts";
import { findRekeyingMember } from "./repositories/review.ts";
import { findSearchingNode } from "./repositories/search.ts";
import { findOwnRepository, findRecord, usesClusterStorage } from "../repository/state.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";
import { explainDiskDelay, placeRestored, requestOfJob, whyNoDiskFor } from "./cloud-disks.ts";
import { isVolumeLost } from "../volume/loss.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { endWatch } from "../../workloads/placement/volume-watch.ts";
import { describeJobInTheWay } from "../job/in-the-way.ts";

/** `among`: the nodes to ask for bids; null for all that match the workload. */
export type Dispatch = { readonly node: string } | { readonly among: readonly string[] | null } | { readonly waits: string };

export function planDispatch(world: World, job: VolumeJob): Dispatch {
  const own = planOwnDispatch(world, job);
  if ("waits" in own) return own;
  const others = listInStep(world, job).filter(({ id }) => id !== job.id);
  if (job.row.task.kind === "restore") return "among" in own ? followEarlierRestore(world, job, others, own) : own;
  // A backup that began alone would wait for the others with its hook's locks held.
  for (const other of others) {
    const dispatch = other.row.state === "queued" && !replacesData(job.row.task) ? planOwnDispatch(world, other) : own;
    if ("waits" in dispatch) return { waits: `${nameOfVolume(world, other.row.volume)}: ${dispatch.waits}` };
  }
  return own;
}

/** The volumes of an instance, or of a group, need one node. The first of them is auctioned, and the others follow it. */
function followEarlierRestore(world: World, job: VolumeJob, others: readonly VolumeJob[], auction: Dispatch): Dispatch {
  const { volume } = job.row;
  const group = new Set(volumesOfGroup(world, groupOfVolume(world, volume)).map(({ id }) => id));
  const isLocal = (id: string): boolean => !isShared(declarationOf(world, id)?.driver ?? "folder");
  const isNeighbour = (id: string): boolean => isLocal(id) && (parentOf(id) === parentOf(volume) || group.has(id));
  const first = isLocal(volume) ? others.find(({ id, row }) => id < job.id && isNeighbour(row.volume)) : undefined;
  if (first === undefined) return auction;
  return first.row.node === null ? { waits: describeJobInTheWay(world, first) } : { among: [first.row.node] };
}

function planOwnDispatch(world: World, job: VolumeJob): Dispatch {
  const { volume, vm } = job.row;
  const first = stemsOfJob(job.row)
    .flatMap((stem) => firstInLine(world, stem, job.row.task) ?? [])
    .find((other) => other.id !== job.id && !areInStep(other, job));
  const before = first ?? findJobBefore(world, job);
  if (before !== undefined) return { waits: describeJobInTheWay(world, before) };
  const member = findRekeyingMember(world, volume, job.row.rekeys, job.row.requested.index);
  if (member !== undefined) return { node: member };
  if (job.row.searchesShared === true) {
    const node = findSearchingNode(world, volume, job.row.requested.index);
    return node === undefined ? { waits: "no node may open the shared repository" } : { node };
  }
  const own = dispatchFor(world, job, volume);
  if (vm === undefined || "waits" in own) return own;
  const other = vm.disks.map((disk) => dispatchFor(world, job, disk)).find((each) => "waits" in each);
  // A clone's disks need room, which only a bid can tell.
  return other ?? (vm.clone === undefined || !("node" in own) ? own : { among: [own.node] });
}

function dispatchFor(world: World, job: VolumeJob, volume: string): Dispatch {
  const { task, vm } = job.row;
  // A migration lists no shared volume, but a guest that was frozen during it would arrive frozen.
  const moves = [...world.by(migrations, "volume", volume), ...(vm ? world.by(migrations, "instance", vm.instance) : [])];
  const migration = moves.find(({ row }) => isOpen(row)) ?? openMoveOf(world, volume);
  if (migration !== undefined) return { waits: `migration ${migration.id} comes first` };
  const row = world.get(volumes, volume)?.row;
  // A volume whose cloud disk is gone needs a new one, for which a node must bid.
  const home = row !== undefined && isOnCloudDisk(row.driver) && isVolumeLost(world, row) ? undefined : row?.node;
  // A drill needs memory and disk, which only a bid can tell.
  if (task.kind === "drill") return { among: null };
  const asked = "node" in task ? task.node : undefined;
  const protection = whyProtected(world, asked ?? home ?? "");
  if (protection !== null) return { waits: protection };
  if (task.kind === "reclaim") {
    // A migration may have left its copy there since the request.
    const keptCopy = explainKeptCopy(world, job, task.node);
    if (keptCopy !== null) return { waits: keptCopy };
    return isResponding(world, task.node) ? { node: task.node } : { waits: `${task.node} does not answer` };
  }
  const diskDelay = explainDiskDelay(world, volume, task);
  if (diskDelay !== null) return { waits: diskDelay };
  if (task.kind === "restore" && isResponding(world, home ?? "") && isBeingDeletedOn(world, volume, home ?? ""))
    return { waits: `${nameOfVolume(world, volume)} is being deleted on ${home}` };
  if (asked !== undefined && asked !== home) return { among: [asked] };
  if (home === undefined || !isResponding(world, home)) {
    if (needsData(task) || asked !== undefined)
      return { waits: `${nameOfVolume(world, volume)} is on ${home}, which does not answer` };
    const sibling = task.kind === "restore" ? nodeOfSiblings(world, volume) : undefined;
    return { among: sibling === undefined ? null : [sibling] };
  }
  const unfit = whyAgentIsUnfit(world, home);
  if (unfit !== null) return { waits: `the agent of ${home} ${unfit}` };
  const other = task.kind === "backup" ? findInitialisingJob(world, volume, home) : undefined;
  return other === undefined ? { node: home } : { waits: `job ${other.id} may be making the repository` };
}

/**
 * The jobs of an instance take turns, so that hooks do not overlap; `runsBeside` has the exceptions. Restores, and the lists that precede
 * them, jump the queue. An upkeep lets others pass, because it may wait for its round. Drills come last.
 */
function firstInLine(world: World, instance: string, task: JobTask): VolumeJob | undefined {
  const rank = ({ row }: VolumeJob): number => {
    if (row.state !== "queued") return 0;
    if (row.task.kind === "drill") return 4;
    if (isUpkeep(row)) return 3;
    return replacesData(row.task) || row.task.kind === "list" || row.task.kind === "read" ? 1 : 2;
  };
  const open = world.by(volumeJobs, "instance", instance).filter(({ row }) => !runsBeside(world, task, row));
  return open.toSorted((a, b) => rank(a) - rank(b) || a.row.requested.index - b.row.requested.index)[0];
}

/**
 * Whether the task need not wait for the running job:
 * - It takes or removes a snapshot, and the job is a check or an upkeep. Those may take hours, but use only the repository.
 * - It only reads the repository, and the job changes nothing there, or is a base backup that nobody expects.
 */
export function runsBeside(world: World, task: JobTask, running: VolumeJobRow): boolean {
  if (running.node === null) return false;
  // An earlier agent would hold the snapshot back, while the others of its set wait with their hooks' locks held.
  if (isSnapshotTask(task)) return running.task.kind === "verify" && agentSupports(world, running.node, "snapshotsBesideChecks");
  const isCheck = ["drill", "verify"].includes(running.task.kind) && !("upkeep" in running.task);
  return (isCheck || "forLog" in running.task) && ["list", "read"].includes(task.kind);
}

/** Why the job may not put its data on the node, or null. */
function explainKeptCopy(world: World, { row }: VolumeJob, node: string): string | null {
  const refusal = replacesData(row.task) ? keptCopyRefusal(world, disksOf(row), node) : null;
  return refusal && `${refusal.message}; ${refusal.hint}`;
}

const nodeOfSiblings = (world: World, volume: string): string | undefined =>
  listSiblings(world, volume).find(({ row }) => isResponding(world, row.node))?.row.node;

/** Where the node puts the volume's backups. A repository that a workload names is at its address itself, as the shared one is. */
function findTarget(world: World, volume: string, node: string): string {
  const hasOwn = usesClusterStorage(world, specOfVolume(world, volume)) && agentSupports(world, node, "ownRepositories");
  return (hasOwn ? findOwnRepository(world, volume) : undefined) ?? sharedRepository;
}

/** Whether a backup may create the repository: only if the volume's catalog knows no backup in it. */
function mayInit(world: World, volume: string, node: string): boolean {
  const { location, backups } = catalogOf(world, volume);
  const target = findTarget(world, volume, node);
  const hasBackup = backups.some((backup) => repositoryOf(backup) === target);
  return !hasBackup || location !== resolveBackupPolicy(world, volume).repository?.location;
}

/** Two `restic init` at once can leave a repository with two master keys. */
function findInitialisingJob(world: World, volume: string, node: string): VolumeJob | undefined {
  const address = resolveBackupPolicy(world, volume).repository?.location;
  if (address === undefined || !mayInit(world, volume, node)) return undefined;
  const location = locateRepository(address, findTarget(world, volume, node));
  return world.by(volumeJobs, "initialises", location).find(({ row }) => isResponding(world, row.node ?? ""));
}

/** The events that give the job to the node, with all that the node needs to know. */
export function orderOn(world: World, job: VolumeJob, node: string): readonly DomainEvent[] {
  const { volume, task, dueAt, vm } = job.row;
  const placed = placeRestored(world, job, node);
  const known = world.get(volumes, volume)?.row ?? declarationOf(world, volume) ?? { driver: "folder", sizeBytes: 0 };
  const policy = withHooksOnce(world, job, withSharedPassword(world, job.row, node, resolveBackupPolicy(world, volume, task)));
  const scheduled =
    task.kind === "snapshot" && dueAt !== null ? listSnapshots(world, volume).filter((each) => each.scheduled) : [];
  const { location, backups } = catalogOf(world, volume);
  const isOwn = task.kind === "restore" && task.from === volume && location === policy.repository?.location;
  // The owner and mode of the backup's top folder, which restic does not store.
  const root = isOwn ? backups.find((each) => each.id === task.backup)?.root : undefined;
  const lead = isApplicationVolume(world, volume) ? leadOf(world, volume)?.id : undefined;
  const exclude = task.kind === "backup" ? excludedFoldersOf(world, volume) : [];
  const keptSets = "upkeep" in task ? listKeptSets(world, volume, policy.keep) : [];
  // A drill boots by the present spec. The definition in a backup comes from the repository, and only a member's rules may accept it.
  const definition = vm !== undefined && ["backup", "drill"].includes(task.kind) ? runningSpecOf(world, volume) : undefined;
  const noted = timelineTerms(world, job, node, policy.repository?.location);
  // A rollback needs the repository only for its note.
  const repositoryTask: JobTask = noted.timeline === undefined || usesRepository(task) ? task : { kind: "backup" };
  const terms = {
    node,
    incarnation: findCandidate(world, node)?.incarnation ?? 0,
    ...storageOf(placed.onNewStorage({ volume, ...known })),
    sizeBytes: known.sizeBytes,
    ...(world.get(volumes, volume)?.row.isLimited && { isLimited: true as const }),
    machine: specOfVolume(world, volume)?.template.kind === "vm",
    policy,
    cluster: theCluster(world)?.row.clusterId ?? "",
    mayInit: mayInit(world, volume, node),
    ...(root !== undefined && { root }),
    // The oldest scheduled snapshots, which make room for the one that this job takes.
    expired: scheduled.slice(0, Math.max(0, scheduled.length + 1 - policy.keepSnapshots)).map(({ name }) => name),
    ...((vm !== undefined || task.kind === "clone") && {
      disks: diskTermsOf(world, vm?.disks ?? copyTargetsOf(task)).map(placed.onNewStorage),
    }),
    ...(borrowsClusterSecrets(world, volume, repositoryTask) && { usesClusterSecrets: true }),
    ...noted,
    ...(capturesInPasses(world, job.row, node) && { inPasses: true as const }),
    ...keepingTerms(world, job, node),
    ...(fillsCopy(world, job.row) && { fillsCopy: true as const }),
    ...secretTerms(world, job.row),
    ...serviceTerms(world, job.row, node),
    ...setLabelTerms(world, job, node),
    ...ownerTerms(world, job.row),
    ...replacedClusterTerms(world, job.row, node),
    ...(lead !== undefined && { lead }),
    ...(exclude.length > 0 && { exclude }),
    ...(keptSets.length > 0 && { keptSets }),
    ...(definition !== undefined && { definition }),
    ...(task.kind === "drill" && { room: computeDrillRoom(world, job.row) }),
  };
  const withStorage = { ...terms, ...storageTerms(world, job.row, terms) };
  const ordered = VolumeJobOrdered.of(job.id, { terms: { ...withStorage, ...roundTerms(world, job, withStorage) } });
  return [...placed.events, ...(replacesData(task) ? endWatch(world, volume) : []), ordered, ...requestFlush(world, task)];
}

function fillsCopy(world: World, { task, volume }: VolumeJobRow): boolean {
  const filled = task.kind === "restore" ? [volume] : copyTargetsOf(task);
  return filled.some((id) => world.by(appCopies, "filling", id).length > 0);
}

function capturesInPasses(world: World, { task, vm }: VolumeJobRow, node: string): boolean {
  const captures = vm === undefined && (task.kind === "backup" || task.kind === "snapshot");
  return captures && supports(world, "capturesInPasses") && agentSupports(world, node, "capturesInPasses");
}

/** An agent without `ownRepositories` needs the password of the shared repository, which may not have the policy's yet. */
function withSharedPassword(world: World, job: VolumeJobRow, node: string, policy: BackupPolicy): BackupPolicy {
  const usesShared = isInClusterStorage(world, job) && !agentSupports(world, node, "ownRepositories");
  const password = usesShared ? findRecord(world, sharedRepository)?.password : undefined;
  return password === undefined || policy.repository === undefined
    ? policy
    : { ...policy, repository: { ...policy.repository, password } };
}

/** What a bidder must have: restic, the repository, and for a restore all that the instance needs. For a clone, room. */
export function buildBidRequest(world: World, { row }: VolumeJob): { reservation: Reservation; needs: string[] } {
  const { volume, task, vm } = row;
  const disks = diskTermsOf(world, vm?.disks ?? []);
  if (vm?.clone !== undefined) return { reservation: roomOf(disks), needs: [...new Set(disks.map(driverNeed))] };
  const spec = specOfVolume(world, volume);
  const drilled = task.kind === "drill" ? runningSpecOf(world, volume) : undefined;
  if (drilled !== undefined)
    return {
      reservation: plus(noReservation, computeDrillRoom(world, row)),
      needs: [
        "program:restic",
        ...repositoryNeeds(world, row),
        // A drill's copy stays out of its tenant's VLAN.
        ...needsIn(world, { ...drilled, template: drillTemplateOf(drilled.template) }).filter(
          (need) => !need.startsWith("vlan:"),
        ),
      ],
    };
  const declared = task.kind === "restore" ? declarationOf(world, volume) : undefined;
  const workload = workloadOfVolume(world, volume);
  const template = spec && { ...spec.template, volumes: migratedEntries(world, { workload, slot: slotOf(volume), spec }) };
  return {
    reservation:
      declared === undefined ? noReservation : roomOf(vm === undefined ? [withRestoredSize(world, row, declared)] : disks),
    needs: [
      "program:restic",
      ...repositoryNeeds(world, row),
      ...(declared && template ? needsIn(world, { ...spec, template }, workload) : []),
      ...(requestOfJob(world, row) === undefined ? [] : [driverNeed(anyCloudDisk)]),
    ],
  };
}

/** A volume without a size needs what its backup holds. */
function withRestoredSize<Disk extends { readonly sizeBytes: number }>(world: World, { task }: VolumeJobRow, disk: Disk): Disk {
  if (disk.sizeBytes > 0 || task.kind !== "restore") return disk;
  const backup = catalogOf(world, task.from).backups.find(({ id }) => id === task.backup);
  return { ...disk, sizeBytes: backup?.bytes ?? backup?.listedBytes ?? 0 };
}

const roomOf = (disks: readonly (Storage & { readonly sizeBytes: number })[]): Reservation =>
  disks.reduce((sum, disk) => plus(sum, roomFor(disk, disk.sizeBytes)), noReservation);

/** What a node must have, besides restic, to reach the repository. */
function repositoryNeeds(world: World, job: VolumeJobRow): readonly string[] {
  const { repository } = resolveBackupPolicy(world, job.volume, job.task);
  if (repository === undefined) return [];
  const backend = backendOf(repository);
  if (backend === "sftp") return ["program:ssh"];
  if (backend !== "folder") return [];
  const name = isInClusterStorage(world, job) ? findWitness(world, job) : sharedRepository;
  return [`folder:${name === undefined ? repository.location : `${locateRepository(repository.location, name)}/keys`}`];
}

/** The event that gives the job to the best bidder, or one that records why no node can take it. */
export function award(world: World, job: VolumeJob, bids: Readonly<Record<string, unknown>>): readonly DomainEvent[] {
  const scored = Object.entries(bids).map(([node, bid]) => ({ node, score: scoreOrLack(world, job, node, bid) }));
  const able = scored.flatMap(({ node, score }) => (typeof score === "number" ? { node, score } : []));
  // The instances of a set that is restored would otherwise all get the same best node.
  const taken = listInStep(world, job).map(({ row }) => row.node ?? world.get(volumes, row.volume)?.row.node);
  const crowding = (node: string): number => taken.filter((each) => each === node).length;
  // A repository that is a folder may be on the machine's node alone, although another node has one of the same path.
  const home = job.row.task.kind === "drill" ? world.get(volumes, job.row.volume)?.row.node : undefined;
  const best =
    able.find(({ node }) => node === home) ??
    able.toSorted((a, b) => crowding(a.node) - crowding(b.node) || b.score - a.score)[0];
  if (best !== undefined) return orderOn(world, job, best.node);
  const lacks = scored.slice(0, 3).map(({ node, score }) => `${node}: ${score}`);
  const why = `no node can take it: ${lacks.join("; ") || "none matches the workload and answers"}`.slice(0, faultCharsMax);
  return why === job.row.delay ? [] : [VolumeJobDelayed.of(job.id, { why })];
}

function scoreOrLack(world: World, job: VolumeJob, node: string, bid: unknown): number | string {
  const candidate = findCandidate(world, node);
  const constraints = specOfVolume(world, job.row.volume)?.constraints;
  if (candidate === undefined || constraints === undefined || !isBidAnswer(bid)) return "it does not answer";
  const why = ineligibility(candidate, constraints);
  if (why !== null) return `it cannot run the workload (${why})`;
  const unmet = findMismatch(groupOfVolume(world, job.row.volume), candidate);
  if (unmet !== undefined) return `it cannot run ${unmet.member.id}, which shares the volume (${unmet.reason})`;
  const unfit = whyAgentIsUnfit(world, node);
  if (unfit !== null) return `its agent ${unfit}`;
  const agentFault = findAgentFault(world, job.row, node);
  if (agentFault !== null) return agentFault;
  const protection = whyProtected(world, node);
  if (protection !== null) return protection;
  const keptCopy = explainKeptCopy(world, job, node);
  if (keptCopy !== null) return keptCopy;
  const request = requestOfJob(world, job.row, node);
  const [, lack] = Object.entries(bid.lacks).find(([need]) => request !== undefined || need !== driverNeed(anyCloudDisk)) ?? [];
  const obstacle = lack ?? whyNoDiskFor(world, job, node);
  if (obstacle !== null) return obstacle;
  const reservation = request === undefined ? buildBidRequest(world, job).reservation : noReservation;
  const supply = { offer: bid.offer, reserved: sumAccount(world, "node", node).reserved, limits: candidate.profile.limits };
  const score = computeScore(reservation, supply, poolRules(world, constraints.pool));
  return typeof score === "number" ? score : noBidText(score);
}
