/** The machines db.0 and db.1 on modelled nodes, which open and close attached volumes as their last view tells them. */
import { isSameJson } from "../../../kernel/canonical-json.ts";
import type { Command, Decision } from "../../../kernel/command.ts";
import type { Identity } from "../../../kernel/event.ts";
import { agents } from "../../../cluster/agent/state.ts";
import { FenceClosed, FenceProven, FenceRequested } from "../../../fencing/fence/events.ts";
import { fences } from "../../../fencing/fence/state.ts";
import { MigrationBench, nodeNames, type NodeName } from "../../../migration/vm/testing/migration-bench.ts";
import { memberOf } from "../../../testing/rules-bench.ts";
import { bidVersion } from "../../../workloads/bid/protocol.ts";
import { machineRecord, disklessTemplate } from "../../../migration/vm/testing/machine.ts";
import { pluggedDrive } from "../../../workloads/placement/machine-record.ts";
import type { DiskReport } from "../../../workloads/placement/report.ts";
import { placements } from "../../../workloads/placement/state.ts";
import type { Template, WorkloadSpec } from "../../../workloads/spec/spec.ts";
import { isPlugged, type Plug } from "../../../workloads/spec/storage.ts";
import { GiB, specOf } from "../../../workloads/spec/testing/specs.ts";
import { planVolumeStep } from "../place.ts";
import { showVolume } from "../show.ts";
import { volumes } from "../state.ts";

const supply = (total: number) => ({ total, outside: 0 });
const offer = { cpuMillis: supply(8_000), memoryBytes: supply(16 * GiB), diskBytes: supply(100 * GiB) };
const bid = { v: bidVersion, offer: { ...offer, thermalMargin: "unknown", wear: "unknown" }, bids: [], lacks: {} };

/** The base class calls the overridden methods before a subclass has its fields. */
interface Disks {
  readonly open: Map<string, Map<string, Plug>>;
  readonly reports: Map<string, readonly DiskReport[]>;
  sequence: number;
}
const states = new WeakMap<object, Disks>();

export class AttachmentBench extends MigrationBench {
  /** The guests have their disks mounted, and do not let go. */
  isMounted = false;
  /** What every node says that it lacks. */
  lacks: Readonly<Record<string, string>> = {};

  static of(template: Partial<Template> = {}, spec: Partial<WorkloadSpec> = {}): AttachmentBench {
    const bench = new AttachmentBench(template);
    bench.redeclare(template, spec);
    bench.settle();
    return bench;
  }

  get disks(): Disks {
    if (!states.has(this)) states.set(this, { open: new Map(), reports: new Map(), sequence: 0 });
    return states.get(this)!;
  }

  redeclare(template: Partial<Template> = {}, spec: Partial<WorkloadSpec> = {}): string {
    return this.ask("DeclareWorkload", "db", { spec: specOf({ replicas: 2, ...spec }, { ...disklessTemplate, ...template }) });
  }

  /** "ok", "unchanged", or the refusal. */
  ask(type: string, id: string, fields: object = {}, actor?: Identity): string {
    const decision = this.try({ type, id, ...fields }, actor);
    if ("rejected" in decision) return decision.message;
    return decision.events.length > 0 ? "ok" : "unchanged";
  }

  show(id = "disk") {
    const volume = this.world.get(volumes, id);
    return volume && showVolume(this.world, volume, this.now);
  }

  /** "NODE INSTANCE" of each guest that can write to it. */
  writers(volume = "disk"): readonly string[] {
    return nodeNames.flatMap((name) =>
      [...this.nodes[name].guests].flatMap(([id, { state }]) =>
        state === "running" && this.disks.open.get(id)?.has(volume) === true ? `${name} ${id.slice(0, 4)}` : [],
      ),
    );
  }

  fence(name: NodeName): void {
    this.nodes[name].losePower();
    this.off.add(name);
    this.contact(name, "lost");
    if (this.world.get(fences, name)?.row.state === "proven") return;
    const asked = {
      cause: "silence",
      because: "",
      incarnation: this.world.get(agents, name)?.row.incarnation ?? 0,
      notBefore: 0,
    } as const;
    this.apply([FenceRequested.of(name, asked), FenceProven.of(name, { by: "operator", evidence: "" })]);
  }

  bringBack(name: NodeName): void {
    // A singleton starts after a boot only with a fresh view.
    if (this.off.delete(name)) this.nodes[name].see(this.world);
    if (this.world.get(fences, name)?.row.state === "proven") this.apply([FenceClosed.of(name, { why: "returned" })]);
    this.contact(name, "reachable");
  }

  override review(): void {
    super.review();
    for (const volume of this.world.by(volumes, "is", "standalone")) {
      const step = planVolumeStep(this.world, volume);
      const asked =
        step !== null && "node" in step
          ? { needs: step.needs, bids: { [step.node]: { ...bid, lacks: this.lacks } } }
          : { needs: [], bids: {} };
      this.ask("PlaceVolume", volume.id, asked, memberOf("n1"));
    }
  }

  override deliver(name: NodeName): void {
    const node = this.nodes[name];
    for (const [id, { state }] of node.guests) if (state === "down") this.disks.open.delete(id);
    super.deliver(name);
    for (const [id, view] of this.off.has(name) || !node.isSettled ? [] : node.placements) {
      if (view.wanted !== "running" || node.guests.get(id)?.state !== "running") continue;
      const open = this.disks.open.get(id) ?? new Map<string, Plug>();
      const unplugs = view.unplugs ?? [];
      const wanted = view.template.volumes.filter(isPlugged);
      const kept = [...open.keys()].filter((volume) => wanted.every((entry) => entry.volume !== volume));
      for (const volume of kept)
        if (!this.isMounted || unplugs.some((each) => each.volume === volume && each.force)) open.delete(volume);
      for (const { volume, plug } of wanted) open.set(volume, plug);
      const indexOf = (volume: string): number => unplugs.find((each) => each.volume === volume)?.index ?? 0;
      this.disks.open.set(id, open);
      this.disks.reports.set(id, [
        ...wanted.map(({ volume, plug }): DiskReport => ({ volume, index: plug.index, state: "plugged" })),
        ...kept.flatMap((volume): DiskReport[] =>
          open.has(volume) ? [{ volume, index: indexOf(volume), state: "waiting", why: "mounted" }] : [],
        ),
        ...unplugs.flatMap(({ volume, index }): DiskReport[] =>
          open.has(volume) ? [] : [{ volume, index, state: "unplugged" }],
        ),
      ]);
    }
    this.onStep();
  }

  override report(name: NodeName): void {
    super.report(name);
    for (const id of this.off.has(name) || this.cutOff.has(name) ? [] : this.nodes[name].placements.keys()) {
      const { report, ended } = this.world.get(placements, id)?.row ?? {};
      if (report == null || ended !== null || isSameJson(report.state.disks, this.disks.reports.get(id) ?? [])) continue;
      const stamp = { ...report.stamp, epoch: { generation: this.nodes[name].generation, index: 1 } };
      this.ask("ReportPlacement", id, { stamp, state: report.state }, { name, role: "agent" });
    }
  }

  override try(input: Command, actor?: Identity): Decision {
    if (input.type !== "ReportPlacement") return super.try(input, actor);
    const { stamp, state } = input as Command & Record<"stamp" | "state", object>;
    const drives = [...(this.disks.open.get(input.id)?.values() ?? [])].map(({ slot }) => ({
      id: pluggedDrive(slot),
      bytes: GiB,
    }));
    const machine = { ...machineRecord, disks: drives };
    const disks = this.disks.reports.get(input.id) ?? [];
    const amended = { stamp: { ...stamp, sequence: ++this.disks.sequence }, state: { ...state, machine, disks } };
    return super.try({ ...input, ...amended }, actor);
  }
}
