import * as Schema from "effect/Schema";
import { describe, expect, it } from "vitest";
import { AgentLost } from "../../cluster/agent/events.ts";
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { StakesShape } from "../../cluster/consent/commands.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import { serviceVolumeText, StakesBench, volumeText } from "../testing/stakes-bench.ts";
import { VolumeBackedUp } from "../../storage/backup/events.ts";
import { formatStakes } from "../../storage/consent/text.ts";
import { findStakesOfDisk } from "../../storage/consent/volume.ts";
import { VolumeBound, VolumeCopied, VolumeReplicaAssigned, VolumeUsed } from "../../storage/volume/events.ts";

const owned = { owner: "team" };
const pruned = { owner: "team", prune: true };
const unused = "volume db.0.data is left unused, with its data (1 GiB on a1, no backup)";

function withFiles(texts: Readonly<Record<string, string>>): StakesBench {
  const bench = new StakesBench();
  bench.run(texts, owned);
  return bench;
}

describe("a workload's file", () => {
  const database = { "db.toml": workloadText(volumeText()) };

  it("puts nothing at stake while it keeps its volumes", () => {
    const changed = { "db.toml": workloadText(`memory = "1GiB"\n${volumeText()}`) };
    expect(withFiles(database).stakes(changed, owned)).toEqual({ lines: [], asks: [] });
  });

  it("says that a first volume starts empty, and asks nothing", () => {
    expect(new StakesBench().stakes(database)).toEqual({ lines: ["volume db.0.data starts empty"], asks: [] });
  });

  it("says that a new volume gets a cloud disk, unless it is local", () => {
    const bench = new StakesBench(9);
    const configuration = { cluster: { name: "home" }, cloud: { provider: "hetzner", volumes: "cloud" } };
    bench.apply([ClusterConfigured.of("home", { configuration })]);
    const files = {
      "db.toml": workloadText(volumeText() + volumeText("cache", "local = true").replace('path = "data"', 'path = "cache"')),
    };
    expect(bench.stakes(files).lines).toEqual([
      "volume db.0.cache starts empty",
      "volume db.0.data starts empty, on a billed cloud disk of 10 GiB or more",
    ]);
  });

  it("asks before a renamed volume leaves the data behind, and names its last backup", () => {
    const bench = withFiles(database);
    const backup = { id: "ab".repeat(4), at: Date.UTC(2026, 10, 21, 3, 5), bytes: 1, consistency: "stopped" } as const;
    bench.apply([VolumeBackedUp.of("db.0.data", { location: "/srv/backups", backup })]);
    expect(bench.stakes({ "db.toml": workloadText(volumeText("pgdata")) }, owned)).toEqual({
      lines: [
        "volume db.0.data is left unused, with its data (1 GiB on a1, last backup 2026-11-21 03:05 UTC)",
        "volume db.0.pgdata starts empty; the data is in db.0.data",
      ],
      asks: ["db.0.data"],
    });
  });

  it("asks about a renamed workload, whether the old one is pruned or runs on", () => {
    const renamed = { "pg.toml": workloadText(volumeText()) };
    const empty = "volume pg.0.data starts empty; the data is in db.0.data";
    expect(withFiles(database).stakes(renamed, pruned)).toEqual({ lines: [unused, empty], asks: ["db.0.data"] });
    expect(withFiles(database).stakes(renamed, owned)).toEqual({ lines: [empty], asks: ["pg.0.data"] });
  });

  it("does not ask when the renamed workload takes the data along with from", () => {
    const renamed = { "pg.toml": workloadText(volumeText("data", 'from = "db"')) };
    expect(withFiles(database).stakes(renamed, pruned)).toEqual({
      lines: ["volume db.0.data goes with its data from workload db to workload pg (1 GiB on a1, no backup)"],
      asks: [],
    });
  });

  it("says what another number of replicas means, and asks nothing", () => {
    const bench = withFiles({ "db.toml": workloadText(`replicas = 2\n${volumeText()}`) });
    const scaled = (replicas: number) =>
      bench.stakes({ "db.toml": workloadText(`replicas = ${replicas}\n${volumeText()}`) }, owned);
    expect(scaled(3)).toEqual({ lines: ["volume db.2.data starts empty; the data is in db.0.data"], asks: [] });
    expect(scaled(1)).toEqual({ lines: [unused.replace("db.0", "db.1")], asks: [] });
  });

  it("says nothing of a new member of a group, but still of a group's renamed volume", () => {
    const group = (replicas: number, volume: string) => ({
      "db.toml": workloadText(`replicas = ${replicas}\npeers = { keep_emptied = true }\n${volumeText(volume)}`),
    });
    const bench = withFiles(group(1, "data"));
    expect(bench.stakes(group(2, "data"), owned)).toEqual({ lines: [], asks: [] });
    expect(bench.stakes(group(1, "pgdata"), owned).lines).toContain("volume db.0.pgdata starts empty; the data is in db.0.data");
  });

  it("asks about a renamed volume while it has no instances, which would start empty later", () => {
    const bench = withFiles(database);
    bench.run({ "db.toml": workloadText(`replicas = 0\n${volumeText()}`) }, owned);
    expect(bench.stakes({ "db.toml": workloadText(`replicas = 0\n${volumeText("pgdata")}`) }, owned).asks).toEqual(["db.0.data"]);
    expect(bench.stakes({ "db.toml": workloadText(`replicas = 0\ncpu = 2\n${volumeText()}`) }, owned).lines).toEqual([]);
  });

  it("says where the data is when a removed workload comes back with another volume", () => {
    const bench = withFiles(database);
    bench.run({}, { ...pruned, confirmVolumes: ["db.0.data"] });
    expect(bench.stakes({ "db.toml": workloadText(volumeText("pgdata")) }, owned)).toEqual({
      lines: ["volume db.0.pgdata starts empty; the data is in db.0.data"],
      asks: [],
    });
  });

  it("asks nothing about a volume that no instance has run with", () => {
    const bench = new StakesBench();
    bench.applyFiles(database, owned);
    bench.apply([VolumeBound.of("db.0.data", { node: "a1", driver: "folder", sizeBytes: 2 ** 30, tenant: null })]);
    expect(bench.stakes({ "db.toml": workloadText(volumeText("pgdata")) }, owned).asks).toEqual([]);
  });
});

describe("a blueprint", () => {
  const shop = (service: string, more: string) => ({ "shop.toml": blueprintText("shop", more, service) });

  it("asks about a renamed volume before any workload has the new spec", () => {
    const bench = withFiles(shop("db", serviceVolumeText()));
    expect(bench.stakes(shop("db", serviceVolumeText("pgdata")), owned).asks).toEqual(["db.0.data"]);
  });

  it("names the volume that has the data in full, also in the API's answer", () => {
    const { plan } = withFiles(shop("db", serviceVolumeText())).planned(shop("db", serviceVolumeText("pgdata")), owned);
    const answered = Schema.encodeUnknownSync(StakesShape)(plan.stakes);
    expect(formatStakes(answered)).toContain("volume shop/db.0.pgdata starts empty; the data is in shop/db.0.data");
  });

  it("asks about a renamed service, and not about a second service with a volume of the same name", () => {
    const bench = withFiles(shop("db", serviceVolumeText()));
    expect(bench.stakes(shop("pg", serviceVolumeText()), owned).asks).toEqual(["pg.0.data"]);
    const second = `${serviceVolumeText()}[[services]]\nname = "cache"\ncommand = ["serve"]\n${serviceVolumeText()}`;
    expect(bench.stakes(shop("db", second), owned)).toEqual({ lines: ["volume shop/cache.0.data starts empty"], asks: [] });
  });

  it("names the services and routes that stop serving", () => {
    const routes = (...hosts: string[]) => hosts.map((host) => `[[services.routes]]\nhost = "${host}"\n`).join("");
    const web = (...hosts: string[]) => shop("web", `[[services.ports]]\nname = "http"\n${routes(...hosts)}`);
    const bench = withFiles(web("a.example.com", "b.example.com"));
    expect(bench.stakes(web("a.example.com"), owned).lines).toEqual(["web no longer serves b.example.com/"]);
    expect(bench.stakes({}, pruned).lines).toEqual(["web stops serving a.example.com/, b.example.com/"]);
  });
});

it("a node's disk holds the volumes whose primary it is, the replicas of silent primaries, and no shared one", () => {
  const bench = withFiles({ "db.toml": workloadText(volumeText()) });
  bench.apply([
    VolumeBound.of("files.0.data", { node: "a1", driver: "shared", sizeBytes: 2 ** 30, tenant: null }),
    VolumeUsed.of("files.0.data", {}),
    VolumeReplicaAssigned.of("db.0.data", { node: "a2", incarnation: 1 }),
    VolumeCopied.of("db.0.data", { asOf: 1, bytes: 1, source: 1 }),
  ]);
  const stakes = findStakesOfDisk(bench.world, "a1");
  expect(formatStakes(stakes)).toEqual(["volume db.0.data is deleted (1 GiB on a1, a copy on a2, no backup)"]);
  expect(stakes.volumes[0]?.needsConsent).toBe(true);
  expect(findStakesOfDisk(bench.world, "a2").volumes).toEqual([]);

  bench.apply([AgentLost.of("a1", {})]);
  expect(formatStakes(findStakesOfDisk(bench.world, "a2"))).toEqual(["volume db.0.data is deleted (1 GiB on a2, no backup)"]);
});

it("a daemon's volume is said to start empty only if no node has kept it", () => {
  const bench = new StakesBench();
  const files = { "logs.toml": workloadText(`type = "daemon"\n${volumeText()}`) };
  expect(bench.stakes(files).lines).toEqual(["volume logs.*.data starts empty"]);
  const binding = { node: "a1", driver: "folder", sizeBytes: 2 ** 30, tenant: null } as const;
  bench.apply([VolumeBound.of("logs.a1.data", binding), VolumeUsed.of("logs.a1.data", {})]);
  expect(bench.stakes(files).lines).toEqual([]);
});
