/** A cluster of rows whose workloads and services have written to their volumes. */
import { FeatureLevelRaised } from "../../cluster/cluster/events.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { GenerationBegun } from "../../cluster/generation/events.ts";
import { generationId } from "../../cluster/generation/state.ts";
import { ReconcileService } from "../../delivery/application/commands.ts";
import { ServiceReleased } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { advance, deploymentsOf } from "../../delivery/deployment/state.ts";
import { unconfirmedVolumes, noStakes } from "../../cluster/consent/shapes.ts";
import { formatStakes } from "../../storage/consent/text.ts";
import { VolumeUsed } from "../../storage/volume/events.ts";
import { clusterId, memberOf } from "../../testing/rules-bench.ts";
import { claimedIds, claimEvents } from "../../storage/claim/volume-claims.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { ApplyBench, type Options } from "./apply-bench.ts";
import type { Texts } from "./files.ts";

const volumeKeys = (name: string, more: string): string => `name = "${name}"\npath = "data"\nsize = "1GiB"\n${more}\n`;

/** The end of a workload file, and of a service in a blueprint. */
export const volumeText = (name = "data", more = ""): string => `[[volumes]]\n${volumeKeys(name, more)}`;
export const serviceVolumeText = (name = "data", more = ""): string => `[[services.volumes]]\n${volumeKeys(name, more)}`;

export class StakesBench extends ApplyBench {
  constructor(level = 8) {
    super();
    this.apply([GenerationBegun.of(generationId, { generation: 1, clusterId })]);
    const from = featureLevelOf(this.world);
    if (level !== from) this.apply([FeatureLevelRaised.of("home", { from, level })]);
  }

  /** Applies the files, and lets all of it run. */
  run(texts: Texts, options?: Options): void {
    this.applyFiles(texts, options);
    this.settle();
  }

  /** Each open deployment's release becomes the stable one, removals end, and every instance runs on a1 with its volumes. */
  settle(): void {
    for (const { id } of [...this.world.all(services)]) {
      for (const open of deploymentsOf(this.world, id, "open"))
        this.apply([advance(open, "cancelled", "cancelled"), ServiceReleased.of(id, { release: open.row.release })]);
      for (let step = 0; step < 4; step++) this.must(ReconcileService.of(id, {}), memberOf("n1"));
    }
    for (const { id, row } of [...this.world.all(workloads)])
      for (let slot = 0; row.wanted === "running" && slot < row.spec.replicas; slot++) {
        const claimant = { workload: id, slot: String(slot), spec: row.spec };
        this.apply([...claimEvents(this.world, claimant, "a1")]);
        this.apply(claimedIds(claimant).map((volume) => VolumeUsed.of(volume, {})));
      }
  }

  /** The lines of the plan's stakes, and the volumes that need consent. */
  stakes(texts: Texts, options?: Options): { readonly lines: readonly string[]; readonly asks: readonly string[] } {
    const { stakes = noStakes, faults } = this.planned(texts, options).plan;
    if (faults[0] !== undefined) throw new Error(faults[0].message);
    return { lines: formatStakes(stakes), asks: unconfirmedVolumes(stakes).map(({ volume }) => volume) };
  }
}
