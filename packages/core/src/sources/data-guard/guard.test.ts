import { describe, expect, it } from "vitest";
import { RestoreApplied } from "../../cluster/restoration/events.ts";
import { ApplyRestore, BeginRestore, StageRestorePart } from "../../cluster/restoration/commands.ts";
import { DeployApplication, RemoveService, RevertService, ScaleService } from "../../delivery/application/commands.ts";
import type { DeclaredApplication } from "../../delivery/blueprint/write.ts";
import { RollBackDeployment } from "../../delivery/deployment/commands.ts";
import type { Command } from "../../kernel/command.ts";
import { registry } from "../../registry.ts";
import { formatStakes } from "../../storage/consent/text.ts";
import { DeleteVolume } from "../../storage/volume/commands.ts";
import { VolumeDeleted } from "../../storage/volume/events.ts";
import { volumeBackup } from "../../storage/volume/restore.ts";
import { volumes } from "../../storage/volume/state.ts";
import type { VolumeRow } from "../../storage/volume/row.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { DeclareWorkload, ReconcileWorkload, RecoverWorkload, RemoveWorkload } from "../../workloads/workload/commands.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import { objectsIn } from "../testing/files.ts";
import { serviceVolumeText, StakesBench, volumeText } from "../testing/stakes-bench.ts";
import { previewStakes } from "../apply/preview-stakes.ts";

const confirmed = { confirmVolumes: ["db.0.data"] };
const leftUnused = "data is at stake: volume db.0.data is left unused, with its data (1 GiB on a1, no backup)";

class Bench extends StakesBench {
  specOf = (text: string): unknown => objectsIn({ "db.toml": text }, this.world, operator)[0]?.spec;

  declare = (volume: string): Command =>
    DeclareWorkload.of("db", { spec: this.specOf(workloadText(volumeText(volume))) as WorkloadSpec });

  deploy(application: string, volume = "data", service = "db", more = ""): Command {
    const spec = this.specOf(blueprintText(application, volume && serviceVolumeText(volume, more), service));
    return DeployApplication.unparsed(application, spec as DeclaredApplication);
  }

  /** "ok" once the command has taken effect, or the message of its refusal. */
  ask(command: Command, consent: object = {}): string {
    const decision = this.try({ ...command, ...consent });
    if ("rejected" in decision) return decision.message;
    this.settle();
    return "ok";
  }

  preview(command: Command, actor = operator): readonly string[] | string {
    const stakes = previewStakes(registry, this.world, { command }, { actor, at: this.now, bits: "0".repeat(32) });
    return "rejected" in stakes ? stakes.reason : formatStakes(stakes);
  }
}

function withWorkload(): Bench {
  const bench = new Bench();
  bench.ask(bench.declare("data"));
  return bench;
}

function withApplication(): Bench {
  const bench = new Bench();
  bench.ask(bench.deploy("one"));
  return bench;
}

describe("a renamed volume", () => {
  it("is refused until the command names the volume that it leaves", () => {
    const bench = withWorkload();
    const refusal = bench.try(bench.declare("pgdata"));
    expect(refusal).toMatchObject({ reason: "conflict", message: leftUnused });
    expect("hint" in refusal && refusal.hint).toContain("--confirm-volume db.0.data");
    expect(bench.ask(bench.declare("pgdata"), { confirmVolumes: ["db.0.pgdata"] })).toBe(leftUnused);
    expect(bench.ask(bench.declare("pgdata"), confirmed)).toBe("ok");
  });

  it("is refused in a blueprint, and so is the rollback that would leave the new volume", () => {
    const bench = withApplication();
    expect(bench.ask(bench.deploy("one", "pgdata"))).toBe(leftUnused.replace("db.", "one/db."));
    const byName = { ...bench.deploy("one", "pgdata"), confirmVolumes: ["two/db.0.data"] };
    expect(bench.try(byName)).toMatchObject({ rejected: true, hint: expect.stringContaining("--confirm-volume one/db.0.data") });
    expect(bench.ask(bench.deploy("one", "pgdata"), { confirmVolumes: ["one/db.0.data"] })).toBe("ok");
    expect(bench.ask(RevertService.of("db", {}))).toContain("volume one/db.0.pgdata is left unused");
    expect(bench.ask(RevertService.of("db", { confirmVolumes: ["db.0.pgdata"] }))).toBe("ok");
  });

  it("passes in a restore of the cluster, which keeps the data", () => {
    const bench = withWorkload();
    const wanted = { spec: bench.declare("pgdata")["spec"], state: "running" };
    const { version = 0 } = bench.world.get(workloads, "db") ?? {};
    bench.must(BeginRestore.of("r", { source: { commit: null, index: 1, at: 1 }, things: 1, parts: 1 }));
    bench.must(StageRestorePart.of("r/1", { things: [{ noun: workloads.name, id: "db", version, wanted }] }));
    expect(bench.must(ApplyRestore.of("r", {})).events[0]?.type).toBe(RestoreApplied.type);
  });
});

it("a renamed service is refused while the old one would run on with the data", () => {
  const bench = withApplication();
  expect(bench.ask(bench.deploy("one", "data", "pg"))).toContain(
    "volume one/pg.0.data starts empty; the data is in one/db.0.data",
  );
  expect(bench.ask(bench.deploy("one", "data", "pg"), { confirmVolumes: ["pg.0.data"] })).toBe("ok");
});

describe("pruning", () => {
  const web = { "web.toml": workloadText() };
  const pruning = { owner: "team", prune: true };
  const withBoth = (): Bench => {
    const bench = new Bench();
    bench.run({ ...web, "db.toml": workloadText(volumeText()) }, pruning);
    return bench;
  };

  it("removes a workload with data only if its volume is named", () => {
    const bench = withBoth();
    expect(bench.tryFiles(web, pruning)).toMatchObject({ message: leftUnused });
    bench.applyFiles(web, { ...pruning, ...confirmed });
    expect(bench.world.get(workloads, "db")?.row.wanted).toBe("removed");
  });

  it("needs the names also if the list of objects is empty, as that of a failed script is", () => {
    const bench = withBoth();
    expect(bench.tryFiles({}, pruning)).toMatchObject({ message: leftUnused });
    expect(bench.tryFiles({}, { ...pruning, ...confirmed })).not.toHaveProperty("rejected");
  });

  it("needs no names for the deletion of a Kubernetes object, whose data stays and can be recovered", () => {
    const bench = new Bench();
    const ofObject = { owner: "kubernetes/0123456789/ann", prune: true };
    bench.run({ "db.toml": workloadText(volumeText()) }, ofObject);
    expect(bench.tryFiles(web, ofObject)).toMatchObject({ message: leftUnused });
    bench.applyFiles({}, ofObject);
    bench.now += 8 * 86_400_000;
    bench.must(ReconcileWorkload.of("db", {}), memberOf("n1"));
    expect(bench.world.get(volumes, "db.0.data")?.row).toMatchObject({ wanted: "kept", used: true });
    expect(bench.ask(RecoverWorkload.of("db", {}))).toBe("ok");
  });
});

describe("the data of a removed application", () => {
  function withRemoved(): Bench {
    const bench = withApplication();
    bench.ask(RemoveService.of("db", {}));
    return bench;
  }
  const toWorkload = "volume one/db.0.data goes with its data from application one to workload db";

  it("goes back to that application unasked", () => {
    const bench = withRemoved();
    expect(bench.preview(bench.deploy("one"))).toEqual([]);
    expect(bench.ask(bench.deploy("one"))).toBe("ok");
  });

  it("goes to no other application or workload, and the refusal says how to adopt or delete it", () => {
    const bench = withRemoved();
    expect(bench.preview(bench.deploy("two"))).toEqual(["volume two/db.0.data starts empty"]);
    expect(bench.try(bench.declare("data"))).toMatchObject({
      message: expect.stringContaining(toWorkload),
      hint: expect.stringMatching(/--confirm-volume one\/db.0.data.*aether volume remove one\/db.0.data/),
    });
  });

  it("is still guarded after another application has had the service's name without the volume", () => {
    const bench = withRemoved();
    expect(bench.ask(bench.deploy("two", "cache"))).toBe("ok");
    expect(bench.ask(bench.deploy("two"), { confirmVolumes: ["two-db.0.cache"] })).toBe("ok");
    expect(bench.preview(bench.deploy("one"))).toEqual([]);
  });

  it("belongs to the application that has adopted it", () => {
    const bench = withRemoved();
    expect(bench.ask(bench.deploy("two", "data", "db", 'from = "one/db"'))).toBe("ok");
    bench.ask(RemoveService.of("two-db", {}));
    expect(bench.preview(bench.deploy("one"))).toEqual(["volume one/db.0.data starts empty"]);
  });

  it("is out of the way once it is deleted", () => {
    const bench = withRemoved();
    bench.must(DeleteVolume.of("db.0.data", {}));
    bench.apply([VolumeDeleted.of("db.0.data", {})]);
    expect(bench.preview(bench.deploy("two"))).toEqual(["volume two/db.0.data starts empty"]);
  });

  it("keeps its owner in a backup of the cluster", () => {
    const wanted = volumeBackup.wanted(withRemoved().world.get(volumes, "db.0.data")?.row as VolumeRow);
    const restored = new Bench();
    restored.apply(volumeBackup.restore("db.0.data", undefined, wanted) as never);
    expect(restored.ask(restored.declare("data"))).toContain(toWorkload);
  });
});

describe("a command whose own words name what happens", () => {
  it("needs nothing more to remove, recover, purge or delete", () => {
    const bench = withWorkload();
    const commands = [
      RemoveWorkload.of("db", {}),
      RecoverWorkload.of("db", {}),
      RemoveWorkload.of("db", { purge: true, volumes: true }),
    ];
    expect(commands.map((command) => bench.ask(command))).toEqual(["ok", "ok", "ok"]);
    bench.must(ReconcileWorkload.of("db", {}), memberOf("n1"));
    expect(bench.world.get(volumes, "db.0.data")?.row.wanted).toBe("deleted");
  });

  it("scales, and cancels a deployment", () => {
    const bench = withApplication();
    const scale = (total: number) => ScaleService.of("db", { total, floor: total, cause: "a test" });
    expect(bench.preview(scale(2))).toEqual(["volume one/db.1.data starts empty; the data is in one/db.0.data"]);
    expect([bench.ask(scale(2), { confirmVolumes: ["db.1.data"] }), bench.ask(scale(1))]).toEqual(["ok", "ok"]);
    bench.must({ ...bench.deploy("one", "pgdata"), confirmVolumes: ["db.0.data", "db.1.data"] });
    expect(bench.ask(RollBackDeployment.of("db.2", {}))).toBe("ok");
  });
});

describe("a further instance beside one that has data", () => {
  const scale = (total: number) => ScaleService.of("db", { total, floor: total, cause: "a test" });
  const split = "data is at stake: volume one/db.1.data starts empty; the data is in one/db.0.data";
  const asks = (first: string, next: string): readonly string[] => {
    const bench = new Bench();
    bench.run({ "db.toml": first });
    return bench.stakes({ "db.toml": next }).asks;
  };

  it("needs consent for its empty volume, but not to get its own data back", () => {
    const bench = withApplication();
    expect(bench.try(scale(2))).toMatchObject({ message: split, hint: expect.stringMatching(/db\.1\.data.*has its own data/) });
    expect(bench.ask(scale(2), { confirmVolumes: ["db.1.data"] })).toBe("ok");
    expect([bench.ask(scale(1)), bench.ask(scale(2))]).toEqual(["ok", "ok"]);
  });

  it("needs it in a file too, also if scaling would add the instance by itself", () => {
    const service = (keys: string) => blueprintText("one", `${keys}\n${serviceVolumeText()}`, "db");
    expect(asks(service(""), service("instances = 2"))).toEqual(["db.1.data"]);
    expect(asks(service(""), service("scaling = { max_instances = 3 }"))).toEqual(["db.1.data", "db.2.data"]);
    const workload = (replicas: number) => workloadText(`replicas = ${replicas}\nports = [{ name = "sql" }]\n${volumeText()}`);
    expect(asks(workload(1), workload(2))).toEqual(["db.1.data"]);
  });

  it("needs none if its peers give it the data, or if the service has no volumes", () => {
    const group = (instances: number) =>
      blueprintText("one", `instances = ${instances}\npeers = {}\n${serviceVolumeText()}`, "db");
    expect(asks(group(1), group(3))).toEqual([]);
    expect(asks(blueprintText("one"), blueprintText("one", "instances = 5"))).toEqual([]);
  });
});

it("a removed workload with data is not purged when its week is over", () => {
  const bench = withWorkload();
  bench.ask(RemoveWorkload.of("db", {}));
  bench.now += 8 * 86_400_000;
  bench.must(ReconcileWorkload.of("db", {}), memberOf("n1"));
  expect(bench.world.get(workloads, "db")?.row).toMatchObject({ wanted: "removed", purgeAt: null });
});

it("a preview shows nothing of another tenant's volumes, and tries no other kind of command", () => {
  const bench = withWorkload();
  const purge = RemoveWorkload.of("db", { purge: true, volumes: true });
  expect(bench.preview(purge)).toEqual(["volume db.0.data is deleted (1 GiB on a1, no backup)"]);
  expect(bench.preview(purge, { name: "eve@other", role: "operator" })).toBe("not_found");
  expect(bench.preview({ type: "SetSetting", id: "a", value: 1 })).toBe("invalid");
});
