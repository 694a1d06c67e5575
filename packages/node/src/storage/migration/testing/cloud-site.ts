/** A cluster at a vendor under the real controllers. The vendor and the nodes do at once what they are told about disks and copies. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import * as machineEvents from "@aether/core/internal/cluster/cloud-instance/events";
import { cloudInstances, deletedAtVendor } from "@aether/core/internal/cluster/cloud-instance/state";
import { ClusterConfigured, FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { MachineSizeRecorded } from "@aether/core/internal/cluster/machine-size/events";
import { FenceProven } from "@aether/core/internal/fencing/fence/events";
import { Guards } from "@aether/core/internal/fencing/fence/guards";
import { review } from "@aether/core/internal/fencing/fence/review";
import { rosterRoutes } from "@aether/core/internal/maintenance/nodes/routes";
import { volumeMigrations } from "@aether/core/internal/migration/volume/state";
import { registry } from "@aether/core/internal/registry";
import { findDiskCall } from "@aether/core/internal/storage/cloud-disk/review";
import { cloudDisks, type CloudDisk } from "@aether/core/internal/storage/cloud-disk/state";
import { findDisk, listSizesOnDisk } from "@aether/core/internal/storage/cloud-disk/users";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import type { Offer } from "@aether/core/internal/workloads/bid/protocol";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { fromPure } from "../../../cluster/runner/controller.ts";
import { Site } from "../../../delivery/deployments/testing/site.ts";
import type { AuctionPorts } from "../../../workloads/scheduler/controller.ts";
import { attachmentController } from "../../attachments/controller.ts";
import { volumeTargetController } from "../auctions.ts";
import { diskMoveController } from "../disk-moves.ts";
import type { Market } from "../../../workloads/scheduler/testing/market.ts";

export const data = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;

const leader = memberOf("n1");
const digest = "1".repeat(64);
const released = { source: { state: "released" }, target: { state: "released" } };
const copyReceipts: Readonly<Record<string, object | undefined>> = {
  copying: { source: { state: "copied" } },
  sealing: { source: { state: "sealed", digest }, target: { state: "sealed", digest } },
  committed: { source: { state: "verified", digest }, target: { state: "verified", digest } },
  verified: { target: { state: "released" } },
  discarding: released,
  aborted: released,
};

/** It begins with a1 in zone-a. The agents a2 and edge are hosts of an operator, and are drained. */
export class CloudSite extends Site {
  /** While it is set, no node answers the order to release a disk. */
  holdsReleases = false;

  static async open(cloud: object = { volumes: "cloud" }, pools: object = {}): Promise<CloudSite> {
    const site = new CloudSite();
    await site.enterCloud(cloud, pools);
    return site;
  }

  protected async enterCloud(cloud: object, pools: object): Promise<void> {
    Object.assign(theCluster(this.world)!.row, { provider: "aws" });
    this.apply([
      FeatureLevelRaised.of("home", { from: 1, level: 9 }),
      MachineSizeRecorded.of("small", { cpus: 8, memoryMiB: 10_240, disksMax: 2, diskKind: "gp3" }),
      MachineSizeRecorded.of("odd", { cpus: 8, memoryMiB: 10_240, disksMax: 2, diskKind: "hyperdisk" }),
    ]);
    this.configure(cloud, pools);
    this.giveMachine("a1", "zone-a");
    for (const node of ["a2", "edge"]) await this.order("DrainAgent", node);
  }

  protected override moreControllers(ports: AuctionPorts) {
    const nouns = registry.nouns.filter(({ name }) => ["operation", "volume-migration", "cloud-disk", "app-copy"].includes(name));
    const pure = nouns.flatMap(({ controller }) => (controller ? fromPure(controller) : []));
    return [...pure, volumeTargetController(ports), diskMoveController(ports), attachmentController(ports)];
  }

  configure(cloud: object, pools: object = {}): void {
    const configuration = { cloud: { provider: "aws", region: "eu-west-1", instance_type: "small", ...cloud }, pools };
    this.apply([ClusterConfigured.of("home", { configuration })]);
  }

  add(name: string, zone: string, offer: Partial<Offer> = {}, size = "small"): void {
    this.join(name, offer);
    this.giveMachine(name, zone, size);
  }

  giveMachine(name: string, zone: string, size = "small"): void {
    const attempt = (this.world.get(cloudInstances, name)?.row.attempt ?? 0) + 1;
    const agent = { join: [], hash: this.world.get(agents, name)!.row.token!.padEnd(64, "0") };
    this.apply([
      machineEvents.InstanceWanted.of(name, { attempt, zone, size, spec: "", why: "", provider: "aws", agent }),
      machineEvents.InstanceAccepted.of(name, { attempt, instance: `i-${name}-${attempt}` }),
      machineEvents.InstanceRunning.of(name, { attempt, address: "192.0.2.7:7400" }),
      machineEvents.InstanceEnrolled.of(name, { attempt }),
    ]);
    this.reportAgent(name, { level: 9 });
  }

  /** The next step of the node's fence that follows from the rows. False if there is none. */
  reviewFence(node: string): boolean {
    const event = review(this.world, new Guards(this.world), node, this.clock.now());
    if (event !== null) this.apply([event]);
    return event !== null;
  }

  async switchOff(node: string): Promise<void> {
    this.apply([FenceProven.of(node, { by: "provider", evidence: "it is off" })]);
    await this.work();
  }

  async deleteMachine(node: string): Promise<void> {
    await this.contact(node, "lost");
    this.recordDeletion(node);
    await this.work();
  }

  recordDeletion(node: string): void {
    this.must("RecordGone", node, { attempt: this.world.get(cloudInstances, node)!.row.attempt, how: deletedAtVendor }, leader);
    while (this.reviewFence(node));
  }

  /** As the API does it. */
  async drain(name = "a1", payload = {}): Promise<void> {
    const answer = this.try(rosterRoutes.routes.drain.command?.(this.world, { params: { name }, payload } as never) as never);
    if (!answer.ok) throw new Error(answer.rejection.message);
    await this.work();
  }

  async work(rounds = 30): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      for (const disk of this.disks) this.serve(disk);
      for (const { id, row } of this.world.all(volumeMigrations))
        for (const [role, receipt] of Object.entries(copyReceipts[row.phase] ?? {}))
          this.receipt(row[role as "source"].node, "ReportVolumeMigration", id, { [role]: receipt });
      await this.pass(300);
    }
  }

  get disks(): readonly CloudDisk[] {
    return [...this.world.all(cloudDisks)];
  }

  volume(id = "db.0.data") {
    return this.world.get(volumes, id)!.row;
  }

  diskOf(id = "db.0.data"): CloudDisk {
    return findDisk(this.world, this.volume(id))!;
  }

  isEvacuating(node = "a1"): boolean {
    return this.world.get(agents, node)!.row.evacuating;
  }

  protected serve(disk: CloudDisk): void {
    serveDisk(this, disk, "gp3", this.holdsReleases);
  }
}

/** Plays the next step of the vendor or of the node. */
export function serveDisk(market: Market, { id, row }: CloudDisk, kind: string, holdsReleases = false): void {
  const record = (outcome: object): void => market.must("RecordCloudDisk", id, { outcome }, leader);
  const call = findDiskCall(market.world, row);
  const zone = market.world.get(cloudInstances, row.node ?? "")?.row.zone;
  if (call?.call === "make") return record({ is: "made", ref: `vol-${id}`, zone, kind, sizeGiB: call.sizeGiB, uuid: id });
  if (call?.call === "attach") return record({ is: "attached", round: call.round, devices: ["/dev/sdb"] });
  if (call?.call === "detach") return record({ is: "detached", round: call.round });
  if (call?.call === "grow") return record({ is: "grown", sizeGiB: call.sizeGiB });
  if (call?.call === "delete") return record({ is: "absent" });
  if (row.attachment === null || market.box(row.attachment.node).silent) return;
  const { node, round, phase } = row.attachment;
  if (phase === "releasing") {
    if (!holdsReleases) market.receipt(node, "ReportCloudDisk", id, { round, state: "released", fault: null });
    return;
  }
  const usage = { usedBytes: 0, totalBytes: GiB, isEmpty: listSizesOnDisk(market.world, id).length === 0 };
  const state = row.isFormatted ? { state: "mounted", usage } : { state: "formatted" };
  market.receipt(node, "ReportCloudDisk", id, { round, ...state, fault: null });
}

/** db.0 runs on a1, with its volume. */
export async function withDatabase(spec = {}, template = {}, site?: CloudSite): Promise<CloudSite> {
  const cluster = site ?? (await CloudSite.open());
  await cluster.run("db", spec, { volumes: [data], ...template });
  await cluster.work();
  return cluster;
}
