import { describe, expect, it } from "vitest";
import type { Command } from "../../kernel/command.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import type { Table } from "../../kernel/world.ts";
import { SetGitSource } from "../../sources/git-source/commands.ts";
import { commitCommand, outcomeOf, plainSpec } from "../../sources/git-source/testing/source-bench.ts";
import { resolveBackupPolicy } from "../../storage/backup/target.ts";
import { workloadBackup } from "../../workloads/workload/restore.ts";
import { routings } from "../routing/state.ts";
import { ownerships } from "../../sources/ownership/state.ts";
import { objectsIn } from "../../sources/testing/files.ts";
import { serviceVolumeText, StakesBench } from "../../sources/testing/stakes-bench.ts";
import { volumes } from "../../storage/volume/state.ts";
import { operator } from "../../testing/rules-bench.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { SecretSet } from "../../workloads/secret/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { DeployApplication, RemoveService, RevertService } from "../application/commands.ts";
import { serviceBackup } from "../application/restore.ts";
import { services } from "../application/state.ts";
import { parseBlueprint } from "../blueprint/parse.ts";
import { deploymentsOf } from "../deployment/state.ts";
import { RenameApplication, RenameService } from "./commands.ts";
import { StartWorkload } from "../../workloads/workload/commands.ts";

const named = (name: string, from?: string): string =>
  `name = "${name}"\n${from === undefined ? "" : `renamed_from = "${from}"\n`}`;
const port = 'ports = [{ name = "sql", protocol = "tcp" }]';
const database = (name = "db", from?: string, more = ""): string =>
  `[[services]]\n${named(name, from)}command = ["serve"]\n${port}\n${more}\n${serviceVolumeText()}`;
const web = (more = ""): string => `[[services]]\nname = "web"\ncommand = ["serve"]\nuses = ["db"]\n${more}\n`;
const nightly = (name = "nightly", from?: string): string =>
  `[[jobs]]\n${named(name, from)}command = ["dump"]\nschedule = "0 3 * * *"\n`;
const file = (...parts: readonly string[]) => ({ "app.toml": parts.join("") });
const shop = file(named("shop"), database(), web(), nightly());
const asSource = { owner: "ci", prune: true };

class RenameBench extends StakesBench {
  constructor(options = {}) {
    super();
    this.run(shop, options);
    // The bench ends deployments without completing them, so the job is started by hand.
    this.must(StartWorkload.of("nightly", {}));
  }

  get names(): readonly string[] {
    return ["db", "web", "nightly"].map((id) => fullNameOf(this.world, id));
  }

  /** Whatever would replace an instance, or give it another volume. */
  get running(): unknown {
    return [
      Array.from(this.world.all(workloads), ({ id, row }) => [id, row.revision, row.run, row.wanted]),
      Array.from(this.world.all(services), ({ id, row }) => [id, row.removing, deploymentsOf(this.world, id).length]),
      Array.from(this.world.all(volumes), ({ id }) => id),
    ];
  }

  deploy(texts: Readonly<Record<string, string>>, more = {}): Command {
    const [object] = objectsIn(texts, this.world, operator);
    return DeployApplication.unparsed(object!.name, { ...(object!.spec as object), ...more } as never);
  }

  /** "MESSAGE; HINT" of a refusal. */
  answerTo(command: Command): string {
    const done = this.try(command);
    return "rejected" in done ? `${done.message}; ${done.hint}` : "accepted";
  }

  get owners(): readonly string[] {
    return Array.from(this.world.all(ownerships), ({ id, row }) => `${id} ${row.owner}${row.drift === null ? "" : " drifted"}`);
  }
}

describe("renamed_from", () => {
  const renamed = file(named("store", "shop"), database("postgres", "db"), web(), nightly("dump", "nightly"));

  it("renames an application, a service and a job at once, and replaces nothing", () => {
    const bench = new RenameBench();
    const { running } = bench;
    expect(bench.must(bench.deploy(renamed)).answer).toMatchObject({
      renamed: [
        { from: "shop", to: "store" },
        { from: "store/db", to: "store/postgres" },
        { from: "store/nightly", to: "store/dump" },
      ],
    });
    bench.settle();
    expect(bench.names).toEqual(["store/postgres", "store/web", "store/dump"]);
    expect(bench.running).toEqual(running);
    expect(bench.world.get(services, "web")?.row.stable?.spec.template.uses).toEqual(["db"]);
    expect(bench.plan(renamed)).toEqual([]);
  });

  it("changes nothing in a dry run, or when the blueprint is refused", () => {
    const bench = new RenameBench();
    bench.must(bench.deploy(renamed, { dryRun: true }));
    expect(
      bench.answerTo(bench.deploy(file(named("store", "shop"), database(), web('wait_for = ["db"]').replace(/"db"/g, '"x/y"')))),
    ).toContain("x/y");
    expect(bench.names).toEqual(["shop/db", "shop/web", "shop/nightly"]);
  });

  it("is one change for an owner that prunes, and the owner follows", () => {
    const bench = new RenameBench(asSource);
    const { running } = bench;
    expect(bench.plan(renamed, asSource)).toEqual(["change application store"]);
    expect(bench.stakes(renamed, asSource).lines).toEqual([]);
    bench.run(renamed, asSource);
    expect(bench.running).toEqual(running);
    expect(bench.owners).toEqual(["application/store ci"]);
    expect(bench.plan(renamed, asSource)).toEqual([]);
  });

  it("prunes what the renamed blueprint lacks", () => {
    const bench = new RenameBench(asSource);
    bench.applyFiles(file(named("store", "shop"), database()), asSource);
    expect(["db", "web"].map((id) => bench.world.get(services, id)?.row.removing)).toEqual([false, true]);
  });

  it("takes nothing from another owner or another tenant", () => {
    const bench = new RenameBench(asSource);
    expect(bench.plan(renamed, { owner: "other" }).join()).toContain("application shop belongs to the owner ci");
    expect(bench.plan(renamed).join()).toContain("application shop belongs to the owner ci");
    expect(bench.answerTo(bench.deploy(renamed))).toContain("application shop belongs to the owner ci");
    bench.must({ type: "SetTenant", id: "red", tenant: { quota: {}, vlan: null } });
    bench.tryFiles(file(named("store", "shop"), 'tenant = "red"\n', database("other")), { owner: "red", prune: true });
    expect(bench.names).toEqual(["shop/db", "shop/web", "shop/nightly"]);
    expect(bench.world.get(services, "db")?.row.removing).toBe(false);
  });

  it("does nothing in a new cluster", () => {
    const bench = new StakesBench();
    const files = file(named("store", "shop"), database("postgres", "db"));
    bench.run(files);
    expect(bench.plan(files)).toEqual([]);
  });

  it("finds the kept volume of a service that has been removed", () => {
    const bench = new RenameBench();
    bench.must(RemoveService.of("db", {}));
    bench.settle();
    bench.run(renamed);
    expect(fullNameOf(bench.world, "db")).toBe("store/postgres");
    expect(Array.from(bench.world.all(volumes), ({ id }) => id)).toEqual(["db.0.data"]);
  });

  it("is refused where both names exist, and for a swap", () => {
    const bench = new RenameBench();
    expect(bench.answerTo(bench.deploy(file(named("shop"), database("web", "db"))))).toContain("both exist");
    expect(() => bench.deploy(file(named("shop"), database("a", "b"), database("b", "a")))).toThrow(
      "which the blueprint still has",
    );
    expect(() => bench.plan({ ...shop, "new.toml": named("store", "shop") + database() })).toThrow(
      "which the files still declare",
    );
  });

  it("is not inherited by a stage with a name of its own or a preview, and renames a service that is named after the application", () => {
    const stages = `[stages.test]\nname = "store-test"\n[stages.qa]\n${named("store-qa", "shop-qa")}[stages.live]\n`;
    const text = `${named("store", "shop")}[[services]]\ncommand = ["serve"]\n${stages}`;
    const renamesOf = (stage: string, name?: string) => {
      const parsed = parseBlueprint(text, { env: {} } as never, { stage, name });
      return "ok" in parsed ? parsed.ok.renames : parsed.errors;
    };
    expect(renamesOf("live")).toEqual({ application: "shop", parts: [{ from: "shop", to: "store" }] });
    expect(renamesOf("test")).toBeUndefined();
    expect(renamesOf("qa")).toEqual({ application: "shop-qa", parts: [{ from: "shop-qa", to: "store-qa" }] });
    expect(renamesOf("live", "store-pr-1")).toEqual({ parts: [{ from: "shop", to: "store" }] });
  });

  it("is refused while a secret's path has moved with the name", () => {
    const bench = new RenameBench();
    bench.apply([SecretSet.of("shop/password", { sealed: { keyId: "0".repeat(16), data: "0".repeat(40) } })]);
    const using = (path: string) =>
      file(named("store", "shop"), database("db", undefined, `environment = { P = "\${secrets:${path}}" }`));
    expect(bench.answerTo(bench.deploy(using("store/password")))).toContain("before the rename it was shop/password");
    expect(bench.answerTo(bench.deploy(using("shop/password")))).toBe("accepted");
  });
});

describe("a rename that the file does not state", () => {
  it("of a service is refused, with the key to write", () => {
    const bench = new RenameBench();
    expect(bench.answerTo(bench.deploy(file(named("shop"), database("postgres"))))).toContain(
      'write renamed_from = "db" in postgres',
    );
  });

  it("of an application is refused under pruning, with the key to write", () => {
    const refusal = new RenameBench(asSource).tryFiles(file(named("store"), database()), asSource);
    expect(refusal).toMatchObject({ hint: expect.stringContaining('write renamed_from = "shop" at the top') as string });
  });

  it("of an application with a route is refused, with the key to write", () => {
    const bench = new StakesBench();
    const routed = '[[services]]\nname = "web"\ncommand = ["serve"]\nroutes = [{ host = "shop.example.com" }]\n';
    bench.run(file(named("shop"), routed));
    expect(bench.planned(file(named("store"), routed)).plan.faults[0]?.hint).toContain('renamed_from = "shop"');
  });
});

describe("aether app rename", () => {
  it.each([
    [RenameService.of("db", { to: "postgres" }), "shop/db has been renamed to shop/postgres"],
    [RenameApplication.of("shop", { to: "store" }), "shop/db has been renamed to store/db"],
  ])("replaces nothing, and the old file then starts no empty database", (rename, hint) => {
    const bench = new RenameBench();
    const { running } = bench;
    bench.must(rename);
    bench.settle();
    expect(bench.running).toEqual(running);
    expect(bench.answerTo(bench.deploy(shop))).toContain(hint);
    expect(bench.tryFiles(shop)).toMatchObject({ hint: expect.stringContaining(hint) as string });
    expect(bench.tryFiles(shop, asSource)).toMatchObject({ hint: expect.stringContaining(hint) as string });
  });

  it("swaps two names through a third", () => {
    const bench = new RenameBench();
    expect(bench.answerTo(RenameService.of("db", { to: "web" }))).toContain("shop/web exists already");
    bench.must(RenameService.of("db", { to: "spare" }));
    bench.must(RenameService.of("web", { to: "db" }));
    bench.must(RenameService.of("db", { to: "web" }));
    expect(bench.names).toEqual(["shop/web", "shop/db", "shop/nightly"]);
  });

  it("outlasts a deployment under way, and a return to the release before", () => {
    const bench = new RenameBench();
    bench.applyFiles(file(named("shop"), database(), web('environment = { V = "2" }'), nightly().replace("0 3", "0 4")));
    bench.must(RenameApplication.of("shop", { to: "store" }));
    bench.must(RenameService.of("nightly", { to: "dump" }));
    expect(bench.world.get(workloads, "nightly")?.row.staged?.spec).toMatchObject({ application: "store", shortName: "dump" });
    bench.settle();
    bench.must(RevertService.of("web", {}));
    bench.settle();
    expect(bench.names).toEqual(["store/db", "store/web", "store/dump"]);
  });

  it("takes kept volumes along, and gives no name that has some", () => {
    const bench = new RenameBench();
    bench.must(RemoveService.of("db", {}));
    bench.settle();
    bench.must(RenameApplication.of("shop", { to: "store" }));
    expect(bench.world.get(volumes, "db.0.data")?.row.keptFor).toBe("store");
    expect(bench.answerTo(RenameService.of("web", { to: "db" }))).toContain(
      "volume store/db.0.data is kept from an earlier store/db",
    );
  });

  it("is drift for an owner, which keeps the application", () => {
    const bench = new RenameBench({ owner: "ci", onDrift: "record" });
    bench.must(RenameApplication.of("shop", { to: "store" }));
    expect(bench.owners).toEqual(["application/store ci drifted"]);
    expect(new RenameBench(asSource).answerTo(RenameService.of("db", { to: "postgres" }))).toContain("belongs to the owner ci");
  });

  it("is in a backup, and is undone by one from before", () => {
    const bench = new RenameBench();
    const wanted = () => serviceBackup.wanted(bench.world.get(services, "db")!.row);
    const restore = (backup: unknown) =>
      bench.apply(serviceBackup.restore("db", bench.world.get(services, "db")!.row, backup, bench.world) as never);
    const before = wanted();
    bench.must(RenameService.of("db", { to: "postgres" }));
    const after = wanted();
    restore(before);
    expect(wanted()).toEqual(before);
    restore(after);
    expect(wanted()).toMatchObject({ shortName: "postgres", formerNames: ["shop/db"] });
  });
});

describe("a restore across a rename", () => {
  /** Restores these things to the names from before the rename. Returns the refusal, as "MESSAGE; HINT". */
  function restoreOnly(serviceIds: readonly string[], jobIds: readonly string[]): string | undefined {
    const before = new RenameBench();
    const after = new RenameBench();
    const backup = new RenameBench().world;
    for (const bench of [before, after]) bench.must(RenameApplication.of("shop", { to: "store" }));
    const restore = <Row>(table: Table<Row>, codec: BackupCodec<Row>, ids: readonly string[]) => {
      for (const id of ids)
        after.apply(codec.restore(id, after.world.get(table, id)!.row, codec.wanted(backup.get(table, id)!.row)) as never);
      return () => (ids.length === 0 ? null : codec.check?.(before.world, after.world, new Set(ids)));
    };
    const checks = [restore(services, serviceBackup, serviceIds), restore(workloads, workloadBackup, jobIds)];
    return checks.flatMap((check) => check() ?? []).map(({ message, hint }) => `${message}; ${hint}`)[0];
  }

  it("takes the whole application back, or nothing", () => {
    expect(restoreOnly(["db", "web"], ["nightly"])).toBeUndefined();
    expect(restoreOnly(["db"], [])).toMatch(/db would be part of shop again, and web would stay in store.*app rename store shop/);
    expect(restoreOnly(["db", "web"], [])).toContain("nightly would stay in store");
    expect(restoreOnly([], ["nightly"])).toContain("nightly would be part of shop again");
  });
});

it("a git source renames without a gate, and the routes and the backup policy stay with their ids", () => {
  const bench = new StakesBench();
  const backup = 'backup = { snapshot_schedule = "0 3 * * *" }';
  const routed = web('routes = [{ host = "shop.example.com" }]');
  const commit = (name: string, texts: Readonly<Record<string, string>>): string => {
    const objects = objectsIn(texts, bench.world, operator);
    const outcome = outcomeOf(bench.try(...commitCommand(bench.world, name, {}, { objects })));
    bench.settle();
    return outcome;
  };
  bench.must(SetGitSource.of("fleet", { spec: { ...plainSpec, prune: true } }));
  commit("first", file(named("shop"), database("db", undefined, backup), routed));
  const kept = () => [bench.world.get(routings, "web")?.row, resolveBackupPolicy(bench.world, "db.0.data")];
  const before = kept();
  expect(JSON.stringify(before)).toMatch(/shop\.example\.com.*0 3 \* \* \*/);
  expect(commit("second", file(named("store", "shop"), database("postgres", "db", backup), routed))).toBe("GitCommitApplied");
  expect([fullNameOf(bench.world, "db"), kept()]).toEqual(["store/postgres", before]);
});
