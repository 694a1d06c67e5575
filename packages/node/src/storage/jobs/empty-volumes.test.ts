/** The volume of an image's `VOLUME`, while it is empty and when it gets data. */
import { ClusterRecovered, FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { ServiceRemovalOrdered } from "@aether/core/internal/delivery/application/events";
import { volumesErasedWith } from "@aether/core/internal/cluster/member/removal-risks";
import { findVolumesWithoutBackup } from "@aether/core/internal/monitoring/health/checklist";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { volumeUnavailable } from "@aether/core/internal/storage/backup/unavailable";
import { consentRefusal } from "@aether/core/internal/storage/consent/text";
import { PlacementFenced } from "@aether/core/internal/workloads/placement/events";
import { findStakesOfDisk } from "@aether/core/internal/storage/consent/volume";
import { isLostWith } from "@aether/core/internal/storage/recovery/plan";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { registry } from "@aether/core/internal/registry";
import { findStakesOfEvents } from "@aether/core/internal/sources/data-guard/find";
import { VolumeDeletionOrdered } from "@aether/core/internal/storage/volume/events";
import { clusterId, memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { describe, expect, it } from "vitest";
import { Shop } from "./testing/shop.ts";
import { assembleSets, listMembers } from "@aether/core/internal/storage/backup/sets/scope";
import { volumeBackup } from "@aether/core/internal/storage/volume/restore";
import { rehearseOn } from "../../monitoring/rehearsal/testing/rehearse-on.ts";

const id = "worker.0.image-data";
const backup = `[backup]\nrepository = "/backups"\npassword = "\${secrets:restic}"\nmethod = "snapshot"\nschedule = "@daily"\n`;
const db = `[[services]]\nname = "db"\ncommand = ["run"]\ncpu = 0.1\nvolumes = [{ name = "data", path = "data" }, { name = "wal", path = "wal" }]\n`;
const worker = (more = "", name = "image-data"): string =>
  `[[services]]\nname = "worker"\nimage = "example.com/worker@sha256:${"a".repeat(64)}"\ncpu = 0.1\n` +
  `volumes = [{ name = "${name}", path = "/data", fill = "image" }]\n${more}\n`;
const sizedWorker = (more = ""): string => worker(more).replace('fill = "image"', 'fill = "image", size = "1GiB"');

const recovery = { from: "n1", oldClusterId: clusterId, clusterId: "f".repeat(32), member: 4, chain: "0".repeat(64) };

type Content = "unknown" | "empty" | "data";

class Works extends Shop {
  content: Content = "empty";
  /** What a stop leaves, if that differs. */
  contentAfterStop: Content | undefined;
  home = "";

  static async deploy(text = worker(), content: Content = "empty", level = 9): Promise<Works> {
    const site = new Works();
    if (level < 9) site.apply([FeatureLevelRaised.of("home", { from: 9, level })]);
    for (const node of ["a1", "a2"]) site.reportAgent(node, { level });
    site.box("edge").offer = { ...site.box("edge").offer, memoryBytes: { total: 1, outside: 1 } };
    site.content = content;
    site.contentsOf = ({ row }) => {
      const found = row.stop === null ? site.content : (site.contentAfterStop ?? site.content);
      const own = site.world.by(volumes, "workload", "worker").filter(() => row.workload === "worker" && found !== "unknown");
      return own.map((each) => ({ volume: each.id, isEmpty: found === "empty" }));
    };
    await site.deploy(backup + text);
    await site.pass(20_000);
    site.home = site.workerNodes().join();
    return site;
  }

  get other(): string {
    return this.home === "a1" ? "a2" : "a1";
  }

  get volume() {
    return showVolume(this.world, this.world.get(volumes, id)!, this.clock.now());
  }

  workerNodes(): readonly string[] {
    const wanted = this.world.by(placements, "workload", "worker").filter(({ row }) => row.ended === null && row.stop === null);
    return wanted.map(({ row }) => row.node);
  }

  async find(content: Content): Promise<void> {
    this.content = content;
    await this.pass();
  }

  async loseHome(): Promise<void> {
    await this.contact(this.home, "lost");
    await this.pass(10_000);
  }

  async drainHome(): Promise<void> {
    await this.order("DrainAgent", this.home, { reason: "repair" });
    await this.pass(30_000);
  }

  fillDisk(node: string): void {
    this.box(node).offer = { ...this.box(node).offer, diskBytes: { total: 2 ** 29, outside: 0 } };
  }

  removalRefusal(): string {
    const context = { at: this.clock.now(), actor: operator };
    const stakes = findStakesOfEvents(registry, this.world, [VolumeDeletionOrdered.of(id, {})], context);
    return consentRefusal(stakes)?.message ?? "";
  }

  reportLeftovers(leftovers: readonly string[]): void {
    this.receipt(this.home, "ReportVolume", id, { index: this.world.get(volumes, id)?.row.index, leftovers });
  }
}

describe("a lost node", () => {
  it("costs no data in a rehearsal, and no fence", async () => {
    const site = await Works.deploy();
    const [loss] = (await rehearseOn(site, [site.home])).losses;
    expect(loss?.outcomes).toMatchObject([{ verdict: "returns", causes: [expect.stringMatching(/starts elsewhere$/)] }]);
  });

  it("is left for a new volume, without a fence", async () => {
    const site = await Works.deploy();
    await site.loseHome();
    expect([site.workerNodes(), site.volume.node]).toEqual([[site.other], site.other]);
  });

  it("holds up no later update, also when the new volume has data", async () => {
    const site = await Works.deploy();
    await site.loseHome();
    await site.find("data");
    await site.deploy(backup + worker(`environment = { RELEASE = "2" }`));
    const running = site.world.by(placements, "node", site.other).map(({ row }) => [row.revision, row.report?.state.phase]);
    expect(running).toEqual([[2, "running"]]);
  });

  it.each(["unknown", "data"] as const)("keeps the instance if the content is %s", async (content) => {
    const site = await Works.deploy();
    await site.find(content);
    await site.loseHome();
    expect([site.workerNodes(), site.volume.node]).toEqual([[site.home], site.home]);
    expect(volumeUnavailable.check(undefined, id, site.world, site.clock.now())).not.toBeNull();
  });

  it("keeps a singleton until its fence is proven", async () => {
    const site = await Works.deploy(worker("singleton = true"));
    await site.loseHome();
    expect(site.workerNodes()).toEqual([site.home]);
  });

  it("has no alert or recovery for the volume while no other node can run the instance", async () => {
    const site = await Works.deploy();
    site.box(site.other).silent = true;
    await site.loseHome();
    expect(site.volume.node).toBe(site.home);
    expect(volumeUnavailable.check(undefined, id, site.world, site.clock.now())).toBeNull();
    expect(isLostWith(site.home, site.volume)).toBe(false);
  });

  it.each([
    ["runs elsewhere", { phase: "running" }],
    ["starts elsewhere", { phase: "starting" }],
    ["finds no other node", undefined],
  ] as const)(
    "may have a first write, so only a person erases it or deletes the volume while the instance %s",
    async (_, reports) => {
      const site = await Works.deploy();
      if (reports === undefined) site.box(site.other).silent = true;
      else site.box(site.other).reports = reports;
      await site.loseHome();
      expect(volumesErasedWith(site.world, site.home)).toEqual([id]);
      expect(consentRefusal(findStakesOfDisk(site.world, site.home))?.message).toContain(
        `volume shop/${id} was empty when ${site.home} last reported; whatever was written there since is deleted`,
      );
      expect(site.removalRefusal()).toContain("data is at stake");
    },
  );

  it("may have a first write, so a plan that leaves the volume unused names it", async () => {
    const site = await Works.deploy();
    const listStakesOfRemoval = () => {
      const context = { at: site.clock.now(), actor: operator };
      return findStakesOfEvents(registry, site.world, [ServiceRemovalOrdered.of("worker", {})], context).volumes;
    };
    expect(listStakesOfRemoval()).toEqual([]);
    site.box(site.other).silent = true;
    await site.loseHome();
    expect(listStakesOfRemoval()).toMatchObject([{ effect: "unused", needsConsent: true }]);
  });

  it("that returns to a fenced instance has not reported on the volume yet", async () => {
    const site = await Works.deploy();
    site.box(site.other).silent = true;
    await site.loseHome();
    await site.order("StopService", "worker");
    site.apply(site.world.by(placements, "workload", "worker").map((each) => PlacementFenced.of(each.id, {})));
    await site.contact(site.home, "reachable");
    expect([site.workerNodes(), site.volume.isUnreported]).toEqual([[], true]);
    expect(volumesErasedWith(site.world, site.home)).toEqual([id]);
  });

  it("gives a volume with a size only to a node with room for it", async () => {
    const site = await Works.deploy(sizedWorker());
    site.fillDisk(site.other);
    await site.loseHome();
    expect(site.volume.node).toBe(site.home);
  });

  it("is left by a volume with a size", async () => {
    const site = await Works.deploy(sizedWorker());
    await site.loseHome();
    expect(site.volume.node).toBe(site.other);
  });

  it.each([
    [[], []],
    [[`/var/lib/aether/volumes/${id}@aside-20270108T150000.000Z`], [id]],
  ])("that returns with %j set aside has %j to lose", async (folders, atRisk) => {
    const site = await Works.deploy();
    await site.loseHome();
    await site.contact(site.home, "reachable");
    site.reportLeftovers(folders);
    expect(site.volume.leftovers.flatMap((each) => each.folders)).toEqual(folders);
    expect(volumesErasedWith(site.world, site.home)).toEqual(atRisk);
    expect(site.removalRefusal().includes("data is at stake")).toBe(atRisk.length > 0);
  });
});

describe("a node that answers", () => {
  it("is left in a drain", async () => {
    const site = await Works.deploy();
    await site.drainHome();
    expect([site.workerNodes(), site.volume.node]).toEqual([[site.other], site.other]);
  });

  it("has nothing to lose after a drain, also if it was silent earlier", async () => {
    const site = await Works.deploy();
    await site.contact(site.home, "suspected");
    await site.contact(site.home, "reachable");
    await site.drainHome();
    expect([site.volume.node, volumesErasedWith(site.world, site.home)]).toEqual([site.other, []]);
  });

  it("keeps a volume with a size, whose room it has reserved", async () => {
    const site = await Works.deploy(sizedWorker());
    site.fillDisk(site.other);
    site.refusal(site.command(backup + sizedWorker(`constraints.nodes = ["${site.other}"]`)));
    await site.pass(30_000);
    expect([site.workerNodes(), site.volume.node]).toEqual([[site.home], site.home]);
  });

  it.each(["unknown", "data"] as const)("is not left without the volume if the stop leaves %s", async (content) => {
    const site = await Works.deploy();
    site.contentAfterStop = content;
    await site.drainHome();
    expect([site.workerNodes(), site.volume.node]).toEqual([[], site.home]);
  });

  it("is left by an update that names another", async () => {
    const site = await Works.deploy();
    await site.deploy(backup + worker(`constraints.nodes = ["${site.other}"]`));
    expect(site.workerNodes()).toEqual([site.other]);
  });

  it("keeps the volume in any other update, and nothing is known of it until the new run has reported", async () => {
    const site = await Works.deploy();
    site.contentAfterStop = "empty";
    site.onEntry = () => {
      if (site.events("PlacementStopOrdered").length > 0) site.content = "unknown";
    };
    await site.deploy(backup + worker(`environment = { RELEASE = "2" }`));
    expect([site.workerNodes(), site.events("VolumeRenewed"), site.volume.isEmpty]).toEqual([[site.home], [], undefined]);
  });

  it("is not erased while the instance could still save to the volume", async () => {
    const site = await Works.deploy();
    expect(volumesErasedWith(site.world, site.home)).toEqual([id]);
  });

  it("that refuses the renewed volume does not get it for good", async () => {
    const site = await Works.deploy();
    site.box(site.other).reports = { phase: "refused" };
    await site.loseHome();
    await site.contact(site.home, "reachable");
    await site.pass(60_000);
    expect([site.workerNodes(), site.events("VolumeReleased")]).toEqual([[site.home], []]);
  });
});

describe("it is an ordinary volume", () => {
  it("for good once it has had data", async () => {
    const site = await Works.deploy();
    await site.find("data");
    await site.find("empty");
    expect(site.volume.isEmpty).toBeUndefined();
  });

  it("after a recovery, until its node has looked again", async () => {
    const site = await Works.deploy();
    site.apply([ClusterRecovered.of("home", { ...recovery, upTo: site.world.index })]);
    expect(site.volume.isEmpty).toBeUndefined();
  });

  it("if the file has named it", async () => {
    const site = await Works.deploy(worker("", "data"));
    await site.loseHome();
    expect(site.workerNodes()).toEqual([site.home]);
  });

  it("if it was made below feature level 9", async () => {
    const site = await Works.deploy(worker(), "empty", 8);
    site.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    await site.deploy(backup + worker(`environment = { RELEASE = "2" }`));
    expect([site.volume.isEmpty, site.events("VolumeWatched")]).toEqual([undefined, []]);
  });

  it("after a copy into its stopped instance", async () => {
    const site = await Works.deploy();
    const copy = { by: "olga", kind: "upload", target: "/data", node: site.home, placement: id, address: "::1" };
    site.must("OpenAccess", "worker", { ...copy, member: 1, session: "0".repeat(12) }, memberOf("n1"));
    expect(site.volume.isEmpty).toBeUndefined();
  });
});

it.each([
  ["empty", /^accepted$/],
  ["data", /image-data/],
] as const)("a file may drop the volume without consent only while it is empty: %s", async (content, answer) => {
  const site = await Works.deploy(worker(), content);
  expect(site.refusal(site.command(backup + worker().replace(/^volumes.*$/m, "")))).toMatch(answer);
});

describe("backups", () => {
  const volumesOfBackup = async (site: Works): Promise<readonly string[]> => {
    await site.order("BackUpApplication", "shop");
    return site.open("backup").map(({ row }) => row.volume);
  };

  it("leave it out, and nothing misses it", async () => {
    const site = await Works.deploy(db + worker());
    expect(JSON.stringify(findVolumesWithoutBackup(site.world))).not.toContain("image-data");
    expect(catalogOf(site.world, id).next.backup).toBeNull();
    await site.backUp();
    expect(site.sets()).toMatchObject({ leftOut: [], backups: [{ missing: [] }] });
    expect(catalogOf(site.world, id).backups).toEqual([]);
  });

  it.each(["unknown", "data"] as const)("take it if the content is %s", async (content) => {
    const site = await Works.deploy(db + worker());
    await site.find(content);
    expect(catalogOf(site.world, id).next.backup).not.toBeNull();
    expect(await volumesOfBackup(site)).toEqual(["db.0.data", "db.0.wal", id]);
  });

  it("take it if a command may write a dump there", async () => {
    const site = await Works.deploy(db + worker(`backup = { before = "dump" }`));
    expect(await volumesOfBackup(site)).toEqual(["db.0.data", "db.0.wal", id]);
  });

  it("from its empty time can be restored after it has got data, which stays", async () => {
    const site = await Works.deploy(db + worker());
    const set = await site.backUp();
    await site.find("data");
    const jobs = await site.restoreUntilSwap(set);
    expect(jobs.map(({ row }) => row.volume)).toEqual(["db.0.data", "db.0.wal"]);
  });

  it("are not whole without an image's volume that they were to have", async () => {
    const site = await Works.deploy(db + worker("instances = 2"));
    site.contentsOf = ({ row }) => [{ volume: `worker.${row.slot}.image-data`, isEmpty: row.slot === "1" }];
    await site.pass();
    await site.backUp();
    const membership = listMembers(site.world, { application: "shop" });
    const survivingParts = (volume: string) => (volume === id ? [] : catalogOf(site.world, volume).backups);
    expect(assembleSets(site.world, membership, survivingParts).map(({ missing }) => missing)).toEqual([[id]]);
  });

  it("of the cluster ask a rebuild for no data, and give a recovery the row as it was", async () => {
    const { row } = (await Works.deploy()).world.get(volumes, id)!;
    expect(volumeBackup.wanted(row)).toMatchObject({ used: false });
    expect(volumeBackup.row(volumeBackup.wanted(row), volumeBackup.observed?.(row))).toEqual(row);
  });

  it("that have it are restored into it", async () => {
    const site = await Works.deploy(db + worker(), "unknown");
    const set = await site.backUp();
    await site.find("empty");
    const jobs = await site.restoreUntilSwap(set);
    expect([jobs.map(({ row }) => row.volume).toSorted(), site.volume.isEmpty]).toEqual([
      ["db.0.data", "db.0.wal", id],
      undefined,
    ]);
  });
});
