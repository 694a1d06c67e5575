/** A restore of the cluster undoes a rename, also when a removal has taken the services' former names with it. */
import { expect, it } from "vitest";
import { ApplyRestore, BeginRestore, StageRestorePart } from "../../cluster/restoration/commands.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { serviceVolumeText, StakesBench } from "../../sources/testing/stakes-bench.ts";
import { consentTo } from "../../cluster/consent/commands.ts";
import { ownerOfVolume } from "../../storage/consent/volume.ts";
import { VolumeDeleted, VolumeKeptFor, type VolumeEvent } from "../../storage/volume/events.ts";
import { volumeBackup } from "../../storage/volume/restore.ts";
import type { VolumeRow } from "../../storage/volume/row.ts";
import { evolveVolume, volumes } from "../../storage/volume/state.ts";
import { operator } from "../../testing/rules-bench.ts";
import { fullNameOfVolume } from "../../workloads/names/application-volumes.ts";
import { RemoveService } from "../application/commands.ts";
import { serviceBackup } from "../application/restore.ts";
import { services } from "../application/state.ts";
import { RenameApplication } from "./commands.ts";

const uploads = "shop._app.uploads";
const volumeIds = ["db.0.data", uploads];
const blueprint = `volumes = [{ name = "uploads", size = "1GiB" }]
[[services]]\nname = "db"\ncommand = ["run"]\n${serviceVolumeText()}[[services.volumes]]\nname = "uploads"\npath = "uploads"\n`;

/** It begins with the application shop, and a backup of that. */
class Bench extends StakesBench {
  name = "shop";
  readonly #backup;

  constructor() {
    super(8);
    this.create();
    this.#backup = this.#listThings();
  }

  create(): void {
    this.run({ "app.toml": `name = "${this.name}"\n${blueprint}` });
  }

  rename(): void {
    this.must(RenameApplication.of(this.name, { to: `new-${this.name}` }));
    this.name = `new-${this.name}`;
  }

  remove(): void {
    this.must(RemoveService.of("db", {}));
    this.settle();
  }

  /** The refusal, or else the volumes' owners and the name of the uploads. */
  restore(confirmed: readonly string[] = [], leftOut?: string) {
    const present = this.#listThings();
    const things = this.#backup
      .flatMap(({ wanted }, index) => (isSameJson(wanted, present[index]!.wanted) ? [] : { ...present[index]!, wanted }))
      .filter(({ id }) => id !== leftOut);
    this.must(BeginRestore.of("r", { source: { commit: null, index: 1, at: 1 }, things: things.length, parts: 1 }));
    this.must(StageRestorePart.of("r/1", { things }));
    const decision = this.try(ApplyRestore.of("r", consentTo(confirmed)));
    if ("rejected" in decision) return decision.message;
    const owners = volumeIds.map((id) => ownerOfVolume(this.world, this.world.get(volumes, id)!));
    return [...owners, fullNameOfVolume(this.world, uploads)];
  }

  #listThings() {
    const volume = this.world.get(volumes, uploads);
    const service = this.world.get(services, "db");
    return [
      { noun: volumes.name, id: uploads, version: volume?.version ?? 0, wanted: volume ? volumeBackup.wanted(volume.row) : null },
      {
        noun: services.name,
        id: "db",
        version: service?.version ?? 0,
        wanted: service ? serviceBackup.wanted(service.row) : null,
      },
    ];
  }
}

const asInBackup = ["application shop", "application shop", "shop/uploads"];

it.for([
  ["rename", "remove", "create"],
  ["rename", "rename", "remove"],
  ["remove", "create", "rename"],
] as const)("after %s, %s and %s the application gets its volumes back unasked", (acts) => {
  const bench = new Bench();
  for (const act of acts) bench[act]();
  expect(bench.restore()).toEqual(asInBackup);
});

it.for([
  [[], expect.stringContaining("from application new-blog to application shop")],
  [volumeIds, asInBackup],
] as const)("volumes that a stranger has got meanwhile go back only with consent: %j", ([confirmed, outcome]) => {
  const bench = new Bench();
  bench.rename();
  bench.remove();
  bench.apply(volumeIds.map((id) => VolumeKeptFor.of(id, { application: "blog" })));
  bench.name = "blog";
  bench.create();
  bench.rename();
  expect(bench.restore(confirmed)).toEqual(outcome);
});

/** The application is made again after its data was deleted. Its uploads get another id. */
function withNewUploads(): Bench {
  const bench = new Bench();
  bench.remove();
  bench.apply([VolumeDeleted.of(uploads, {})]);
  bench.create();
  expect(fullNameOfVolume(bench.world, "shop-2._app.uploads")).toBe("shop/uploads");
  return bench;
}

it("a deleted volume does not come back beside one that has its name, nor does a service that would mount it", () => {
  const wanted = volumeBackup.wanted(new Bench().world.get(volumes, uploads)!.row);
  const bench = withNewUploads();
  expect(volumeBackup.restore(uploads, undefined, wanted, bench.world)).toContain("shop-2._app.uploads has its name");
  expect(bench.restore([], uploads)).toBe("shop/uploads is another volume now than in the backup");
});

it("a rename makes room for them", () => {
  const bench = withNewUploads();
  bench.rename();
  expect(bench.restore()).toEqual(asInBackup);
  expect(fullNameOfVolume(bench.world, "shop-2._app.uploads")).toBe("new-shop/uploads");
});

it("a new cluster gets a volume's former names, by which it finds its backups", () => {
  const bench = new Bench();
  bench.rename();
  bench.rename();
  const { row } = bench.world.get(volumes, uploads)!;
  const events = volumeBackup.restore(uploads, undefined, volumeBackup.wanted(row));
  if (typeof events === "string") throw new Error(events);
  const later = { index: 1, at: row.formerFullNames!.at(-1)!.until + 1, actor: operator };
  const rebuilt = events.reduce<VolumeRow | undefined>(
    (each, event) => evolveVolume(each, event as VolumeEvent, later),
    undefined,
  );
  expect(rebuilt).toMatchObject({ ownerNames: ["shop", "new-shop", "new-new-shop"], formerFullNames: row.formerFullNames });
});

it("a restore does not take a volume's former names for a move", () => {
  const bench = new Bench();
  const wanted = volumeBackup.wanted(bench.world.get(volumes, "db.0.data")!.row);
  bench.rename();
  expect(volumeBackup.restore("db.0.data", bench.world.get(volumes, "db.0.data")!.row, wanted)).toEqual([]);
});
