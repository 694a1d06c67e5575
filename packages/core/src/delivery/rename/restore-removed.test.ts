/** A backup of the cluster also records the jobs and volumes that a removed application has left. */
import { expect, it } from "vitest";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { ApplyRestore, BeginRestore, StageRestorePart } from "../../cluster/restoration/commands.ts";
import { byName } from "../../kernel/world.ts";
import { registry } from "../../registry.ts";
import { serviceVolumeText, StakesBench } from "../../sources/testing/stakes-bench.ts";
import { consentTo } from "../../cluster/consent/commands.ts";
import { VolumeBound, VolumeDeleted, VolumeDeletionOrdered, VolumeUsed } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { WorkloadRemoved } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { RemoveService } from "../application/commands.ts";
import { services } from "../application/state.ts";
import { RenameApplication, RenameService } from "./commands.ts";

const nouns: readonly string[] = [volumes.name, workloads.name, services.name];
const reports = "nightly.0.reports";
const blueprint = `[[services]]\nname = "db"\ncommand = ["run"]\n${serviceVolumeText()}
[[jobs]]\nname = "nightly"\ncommand = ["run"]\nschedule = "0 3 * * *"\nvolumes = [{ name = "reports", path = "reports", size = "1GiB" }]\n`;

/** It begins with the application shop removed, and its volumes kept. */
class Bench extends StakesBench {
  constructor() {
    super(8);
    this.create("shop");
    this.remove();
  }

  create(name: string): void {
    this.deploy(name);
    this.runJob();
  }

  deploy(name: string, more = ""): void {
    this.run({ "app.toml": `name = "${name}"\n${blueprint}${more}` });
  }

  runJob(): void {
    if (this.world.get(volumes, reports) !== undefined) return;
    this.apply([
      VolumeBound.of(reports, { node: "a1", driver: "folder", sizeBytes: 1, tenant: null }),
      VolumeUsed.of(reports, {}),
    ]);
  }

  remove(): void {
    this.must(RemoveService.of("db", {}));
    this.settle();
    if (this.world.get(workloads, "nightly")?.row.wanted !== "removed") this.apply([WorkloadRemoved.of("nightly", {})]);
  }

  deleteVolumes(): void {
    this.apply(Array.from(this.world.all(volumes), ({ id }) => VolumeDeleted.of(id, {})));
  }

  backUp() {
    return nouns.flatMap((noun) =>
      Array.from(this.world.all(byName(noun)), ({ id, row }) => ({ noun, id, wanted: registry.noun(noun)!.backup!.wanted(row) })),
    );
  }

  /** The full names of the volumes afterwards. */
  restore(backup: ReturnType<Bench["backUp"]>) {
    const plan = planRestore(registry, this.world, backup, (noun) => nouns.includes(noun));
    const things = plan.things.map(({ noun, id, version, index, wanted }) => ({
      noun,
      id,
      version,
      index,
      ...(wanted === undefined ? { absent: true as const } : { wanted }),
    }));
    const ids = Array.from(this.world.all(volumes), ({ id }) => id).toSorted();
    if (things.length === 0) return ids.map((id) => fullNameOfPart(this.world, id));
    this.must(BeginRestore.of("r", { source: { commit: null, index: 1, at: 1 }, things: things.length, parts: 1 }));
    this.must(StageRestorePart.of("r/1", { things }));
    this.must(ApplyRestore.of("r", consentTo(ids)));
    this.settle();
    return ids.map((id) => fullNameOfPart(this.world, id));
  }
}

it("a job's volume does not go to the removed application that had the job's id in the backup", () => {
  const bench = new Bench();
  bench.deleteVolumes();
  const backup = bench.backUp();
  bench.create("wiki");
  expect(bench.restore(backup)).toEqual(["wiki/db.0.data", "wiki/nightly.0.reports"]);
});

it("the volumes of a removed application all get their names of the backup back", () => {
  const bench = new Bench();
  const backup = bench.backUp();
  bench.create("shop");
  bench.must(RenameApplication.of("shop", { to: "store" }));
  expect(bench.restore(backup)).toEqual(["shop/db.0.data", "shop/nightly.0.reports"]);
});

it.for(["before", "after"])("an application that was purged %s the backup, made again and renamed keeps one name", (when) => {
  const bench = new Bench();
  const withVolumes = bench.backUp();
  bench.deleteVolumes();
  const backup = when === "before" ? bench.backUp() : withVolumes;
  bench.deploy("shop");
  bench.must(RenameApplication.of("shop", { to: "store" }));
  bench.runJob();
  expect(bench.restore(backup)).toEqual(["store/db.0.data", "store/nightly.0.reports"]);
});

it.for([
  { more: "", name: "shop" },
  { more: `[[services]]\nname = "queue"\ncommand = ["run"]\n${serviceVolumeText()}`, name: "store" },
])("an application that was removed after its rename is called $name, as if it were deployed", ({ more, name }) => {
  const bench = new Bench();
  const backup = bench.backUp();
  bench.deploy("shop", more);
  bench.must(RenameApplication.of("shop", { to: "store" }));
  if (more !== "") bench.must(RemoveService.of("queue", {}));
  bench.remove();
  expect(bench.restore(backup).slice(0, 2)).toEqual([`${name}/db.0.data`, `${name}/nightly.0.reports`]);
});

it("a volume that was being deleted at the backup does not come back", () => {
  const bench = new Bench();
  bench.apply([VolumeDeletionOrdered.of(reports, {})]);
  const backup = bench.backUp();
  bench.deleteVolumes();
  bench.restore(backup);
  expect(Array.from(bench.world.all(volumes), ({ id }) => id)).toEqual(["db.0.data"]);
});

it("an application keeps its new name with a volume that the backup lacks", () => {
  const bench = new Bench();
  const backup = bench.backUp();
  bench.deploy("shop", `[[services]]\nname = "queue"\ncommand = ["run"]\n${serviceVolumeText()}`);
  bench.must(RenameApplication.of("shop", { to: "store" }));
  expect(bench.restore(backup)).toEqual(["store/db.0.data", "store/nightly.0.reports", "store/queue.0.data"]);
});

it("the volume of a removed service gets that service's name of the backup back", () => {
  const bench = new Bench();
  const backup = bench.backUp();
  bench.create("shop");
  bench.must(RenameService.of("db", { to: "main" }));
  expect(bench.restore(backup)).toEqual(["shop/db.0.data", "shop/nightly.0.reports"]);
});

it("a rename is recorded on the volume of a removed job", () => {
  const bench = new Bench();
  bench.create("shop");
  bench.apply([WorkloadRemoved.of("nightly", {})]);
  bench.must(RenameApplication.of("shop", { to: "store" }));
  expect(bench.world.get(volumes, reports)?.row.formerFullNames).toMatchObject([{ name: `shop/${reports}` }]);
});
