import { describe, expect, it } from "vitest";
import { RaiseFeatureLevel } from "@aether/core/internal/cluster/cluster/commands";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { RemoveService, RevertService } from "@aether/core/internal/delivery/application/commands";
import { serviceBackup } from "@aether/core/internal/delivery/application/restore";
import { listUnsealed, valuesUnsealed } from "@aether/core/internal/delivery/application/sealing";
import { services } from "@aether/core/internal/delivery/application/state";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { AddOperator } from "@aether/core/internal/identity/operator/commands";
import type { DecideContext } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { byName } from "@aether/core/internal/kernel/world";
import { registry, secretGrants } from "@aether/core/internal/registry";
import { SubmitProposal } from "@aether/core/internal/sources/proposal/commands";
import { proposals } from "@aether/core/internal/sources/proposal/state";
import { imageLine } from "@aether/core/internal/sources/scope/testing/scope-bench";
import { StakesBench } from "@aether/core/internal/sources/testing/stakes-bench";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import { RemoveSecret, SetSecret } from "@aether/core/internal/workloads/secret/commands";
import { secretController, secretsMax } from "@aether/core/internal/workloads/secret/decide";
import { listHolders } from "@aether/core/internal/workloads/secret/holders";
import { sealedAt, secrets } from "@aether/core/internal/workloads/secret/state";
import { listCommands } from "@aether/core/internal/workloads/spec/commands";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { SetTenant } from "@aether/core/internal/workloads/tenant/commands";
import { StartWorkload } from "@aether/core/internal/workloads/workload/commands";
import { WorkloadPurged } from "@aether/core/internal/workloads/workload/events";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { withSecrets } from "../../agent/workloads/resources/secrets.ts";
import { deriveCaKey } from "../../base/pki/cluster-ca.ts";
import { unsealFor } from "../../workloads/secrets/compare.ts";
import { deriveSealingKey, seal, unseal } from "../../workloads/secrets/seal.ts";
import { listSealings } from "./value-sealer.ts";
import { secretBackup } from "@aether/core/internal/workloads/secret/backup";
import { SetGitSource } from "@aether/core/internal/sources/git-source/commands";
import { commitCommand, outcomeOf, plainSpec } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { DeploymentForgotten } from "@aether/core/internal/delivery/deployment/events";

const key = deriveSealingKey(deriveCaKey("the secret", "home"));
const volume = 'volumes = [{ name = "data", path = "/data", size = "1GiB" }]';

/** As the converter writes a project whose `.env` has this value. */
const project = (value: string, { top = "", more = "" } = {}) => ({
  "wiki.toml": `name = "wiki"
${top}
[[services]]
name = "web"
${imageLine("wiki")}
peer_group = "wiki"
ports = []
command = ["serve", "--key=${value}"]
environment = { MODE = "fast", URL = "smtp://mail/${value}" }
readiness.command = "ping ${value} $HOME"
${more}
[[jobs]]
name = "report"
${imageLine("wiki")}
peer_group = "wiki"
schedule = "@daily"
environment = { KEY = "${value}" }
`,
});
const fromEnv = "${secrets:wiki/KEY}";

class UpgradeBench extends StakesBench {
  constructor() {
    super(8);
    for (const name of ["a1", "a2"]) this.report(name, { version: "0.9.0", level: 9 });
  }

  override contextOf(actor: Identity, bits: string): DecideContext {
    const context = super.contextOf(actor, bits);
    return { ...context, unseal: unsealFor(() => [key], this.world, context) };
  }

  finalize(): this {
    this.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    return this.sealAll();
  }

  sealAll(): this {
    for (let pass = 0; pass < 10; pass++) for (const command of listSealings(this.world, key)) this.must(command, memberOf("n1"));
    return this;
  }

  set(path: string, value: string): void {
    this.must(SetSecret.of(path, { sealed: seal(key, path, Buffer.from(value)) }));
  }

  /** Returns the paths of the secrets that stay. */
  removeLeftovers(): readonly string[] {
    const wakeup = { changed: new Set<string>(), due: [], sweep: true };
    for (const command of secretController(secretGrants).reconcile(this.world, wakeup, this.now))
      this.must(command, memberOf("n1"));
    return Array.from(this.world.all(secrets), ({ id }) => id);
  }

  get rows(): string {
    return JSON.stringify(registry.nouns.map(({ name }) => [...this.world.all(byName(name))]));
  }

  /** All that a restart, a replacement or a release would change. */
  get runs(): readonly string[] {
    const ofWorkloads = Array.from(this.world.all(workloads), ({ id, row }) => `${id} ${row.revision} ${row.run} ${row.wanted}`);
    return [...ofWorkloads, ...Array.from(this.world.all(deployments), ({ id }) => id)].toSorted();
  }

  get stable(): WorkloadSpec {
    return this.world.get(services, "web")!.row.stable!.spec;
  }

  get finding(): string | undefined {
    const finding = valuesUnsealed.check(null, "web", this.world, this.now);
    return finding === "unknown" ? finding : finding?.summary;
  }

  /** The stable release's variables and commands, filled in by the agent's code. */
  get texts(): readonly string[] {
    const { template, tenant = null } = this.stable;
    const fill = (text: string): string =>
      withSecrets(text, tenant, (path) => unseal(key, path, sealedAt(this.world, path)!)!.toString());
    const words = listCommands(template).flatMap((command) => command.words);
    return [...Object.values(template.environment).map(fill), ...(template.commandSecrets ? words.map(fill) : words)];
  }
}

function earlierCluster(...projects: readonly ReturnType<typeof project>[]): UpgradeBench {
  const bench = new UpgradeBench();
  for (const each of projects) bench.run(each);
  // The bench completes no deployment, which would start the job.
  if (projects.length > 0) bench.must(StartWorkload.of("report", {}));
  return bench;
}

describe("the upgrade to level 9", () => {
  it.each(["", volume])("takes the values out of all rows, and changes no text and no run (%s)", (more) => {
    const bench = earlierCluster(project("haddock", { more }), project("halibut", { more }), project('her\\"ring\\n', { more }));
    const { runs, texts } = bench;
    expect(bench.sealAll().rows).toMatch(/haddock/);
    bench.finalize().settle();
    expect(bench.rows).not.toMatch(/haddock|halibut|her\\*"ring/);
    expect([bench.runs, bench.texts, bench.finding]).toEqual([runs, texts, undefined]);
    const sealed = [...bench.world.all(secrets)];
    expect(sealed.filter(({ id, row }) => row.untoldAfter !== null || listHolders(bench.world, id).length > 0)).toEqual([]);
  });

  it("keeps the rollback to an earlier release", () => {
    const bench = earlierCluster(project("haddock"), project("halibut")).finalize();
    bench.must(RevertService.of("web", {}));
    bench.settle();
    expect(bench.texts).toContain("--key=haddock");
    expect(bench.rows).not.toContain("haddock");
  });

  it("leaves a blueprint alone, and the literals that are deployed afterwards", () => {
    const bench = earlierCluster();
    bench.run({ "blog.toml": 'name = "blog"\n[[services]]\nname = "blog"\ncommand = ["serve", "plaice"]\n' });
    bench.finalize().run(project("turbot"));
    expect(bench.sealAll().world.count(secrets)).toBe(0);
    expect(bench.plan(project("turbot"))).toEqual([]);
  });

  it("seals a removed service's values where no scope reads them", () => {
    const bench = earlierCluster(project("haddock", { more: volume }));
    bench.must(RemoveService.of("web", { confirmVolumes: ["web.0.data"] }));
    bench.settle();
    expect(bench.finalize().rows).not.toContain("haddock");
    expect(bench.world.get(workloads, "web")?.row.spec.template.environment["URL"]).toContain(":no.application/sealed/web-");
  });

  it("seals what an old backup brings back", () => {
    const bench = earlierCluster(project("haddock"));
    const wanted = serviceBackup.wanted(bench.world.get(services, "web")!.row);
    bench.finalize();
    const restored = serviceBackup.restore("web", bench.world.get(services, "web")?.row, wanted, bench.world);
    bench.apply(typeof restored === "string" ? [] : restored);
    bench.settle();
    expect(bench.rows).toContain("haddock");
    expect(bench.sealAll().rows).not.toContain("haddock");
    expect(bench.texts).toContain("--key=haddock");
    const lacking = Array.from(bench.world.all(secrets), ({ id, row }) => secretBackup.restore(id, row, undefined, bench.world));
    expect(lacking.flat()).toEqual([]);
  });

  it("ignores a step that an earlier leader has planned for other rows", () => {
    const bench = earlierCluster(project("haddock"), project("halibut"));
    bench.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    const [early] = listSealings(bench.world, key);
    bench.must(listSealings(bench.world, key)[0]!, memberOf("n1"));
    expect(bench.must(early!, memberOf("n2")).events).toEqual([]);
    expect(bench.sealAll().texts).toContain("--key=halibut");
  });

  it("waits for an older agent, says so, and releases nothing meanwhile", () => {
    const bench = earlierCluster(project("haddock", { more: volume }));
    bench.report("a1", { version: "0.8.0", level: 8 });
    const { runs } = bench.finalize();
    expect(bench.finding).toContain("node a1 runs an earlier release");
    bench.set("wiki/KEY", "haddock");
    bench.run(project(fromEnv, { more: volume }));
    expect([bench.runs, bench.stable.template.command]).toEqual([runs, ["serve", "--key=haddock"]]);
    bench.report("a1", { version: "0.9.0", level: 9 });
    expect(bench.sealAll().rows).not.toContain("haddock");
  });

  it("stays within a tenant's secrets, and goes on when there is room", () => {
    const bench = earlierCluster();
    bench.must(SetTenant.of("acme", { tenant: { quota: {}, vlan: null } }));
    bench.run(project("haddock", { top: 'tenant = "acme"' }));
    for (let at = 0; at < secretsMax.tenant; at++) bench.set(`tenants/acme/s${at}`, "x");
    expect(bench.finalize().finding).toContain(`a tenant has at most ${secretsMax.tenant} secrets`);
    for (const name of ["s0", "s1"]) bench.must(RemoveSecret.of(`tenants/acme/${name}`, { force: false }));
    expect([listUnsealed(bench.sealAll().world), bench.texts.includes("--key=haddock")]).toEqual([[], true]);
  });

  it("ends a proposal that holds such values", () => {
    const bench = earlierCluster();
    const { request } = bench.planned(project("haddock"));
    bench.must(SubmitProposal.unparsed("new", { request, reason: "a wiki" }));
    bench.must(RaiseFeatureLevel.of("home", { level: 9 }), memberOf("n1"));
    expect(Array.from(bench.world.all(proposals), ({ row }) => row.state)).toEqual(["rejected"]);
    expect(bench.rows).not.toContain("haddock");
  });
});

describe("a sealed secret", () => {
  it("stays while a rollback can return to it", () => {
    const bench = earlierCluster(project("haddock"), project("halibut")).finalize();
    const count = bench.world.count(secrets);
    expect(bench.removeLeftovers()).toHaveLength(count);
    bench.must(RevertService.of("web", {}));
    bench.settle();
    expect(bench.texts).toContain("--key=haddock");
  });

  it("is removed when the project's own secrets have taken its place, unless somebody has set it by hand", () => {
    const bench = earlierCluster(project("haddock")).finalize();
    const byHand = "wiki/sealed/web-01234567";
    for (const path of ["wiki/KEY", byHand]) bench.set(path, "haddock");
    bench.run(project(fromEnv));
    expect(bench.removeLeftovers().toSorted()).toEqual(["wiki/KEY", byHand]);
    expect(bench.texts).toContain("--key=haddock");
  });

  it.each(["before", "after"])("is removed with the last workload of a service that was removed %s the upgrade", (when) => {
    const bench = earlierCluster(project("haddock", { more: volume }));
    const listOfWeb = () => bench.removeLeftovers().filter((path) => path.includes("/sealed/web-"));
    if (when === "after") bench.finalize();
    bench.must(RemoveService.of("web", { confirmVolumes: ["web.0.data"] }));
    bench.settle();
    if (when === "before") bench.finalize();
    expect(listOfWeb()).toHaveLength(1);
    bench.apply([WorkloadPurged.of("web", {})]);
    expect(listOfWeb()).toEqual([]);
  });
});

describe("the first deployment afterwards", () => {
  const deploymentsIn = (bench: UpgradeBench, files: ReturnType<typeof project>, as = operator) =>
    bench.planned(files, { as }).plan.changes.flatMap((change) => change.deployments ?? []);

  it("takes the converter's new wording in place", () => {
    const bench = earlierCluster(project("haddock")).finalize();
    const { runs, texts } = bench;
    bench.set("wiki/KEY", "haddock");
    bench.run(project(fromEnv));
    expect([bench.sealAll().runs, bench.texts]).toEqual([runs, texts]);
    expect(bench.stable.template.environment).toEqual({ MODE: "fast", URL: `smtp://mail/${fromEnv}` });
    expect(bench.world.get(workloads, "report")?.row.spec.template.environment).toEqual({ KEY: fromEnv });
    expect(bench.world.get(secrets, "wiki/KEY")?.row.untoldAfter).toBeNull();
    expect(bench.plan(project(fromEnv))).toEqual([]);
  });

  it("is planned before its secrets are set", () => {
    const bench = earlierCluster(project("haddock")).finalize();
    const planWith = (value: string) => {
      const newSecrets = [{ path: "wiki/KEY", sealed: seal(key, "wiki/KEY", Buffer.from(value)) }];
      return bench.planned(project(fromEnv), { secrets: ["wiki/KEY"], newSecrets }).plan;
    };
    const plans = ["haddock", "halibut"].map(planWith);
    expect(plans.map(({ changes }) => changes[0]?.deployments)).toEqual([undefined, ["web.2"]]);
    bench.set("wiki/KEY", "haddock");
    expect(bench.planned(project(fromEnv)).plan.revision).toBe(plans[0]?.revision);
  });

  it("by a git source takes the commit's secrets with it", () => {
    const bench = earlierCluster();
    bench.must(SetGitSource.of("fleet", { spec: plainSpec }));
    bench.must(...commitCommand(bench.world, "Add the wiki", project("haddock")));
    bench.settle();
    // The bench has cancelled that deployment, which would hold the next commit up.
    bench.apply([DeploymentForgotten.of("web.1", {})]);
    const before = bench.finalize().runs.filter((run) => run.startsWith("web"));
    const secret = { path: "wiki/KEY", sealed: seal(key, "wiki/KEY", Buffer.from("haddock")), project: "wiki" };
    const done = bench.try(...commitCommand(bench.world, "Change the README", project(fromEnv), { secrets: [secret] }));
    expect(outcomeOf(done)).toBe("GitCommitApplied");
    expect(bench.runs.filter((run) => run.startsWith("web"))).toEqual(before);
    expect([bench.stable.template.environment["MODE"], bench.world.get(secrets, "wiki/KEY")?.row.untoldAfter]).toEqual([
      "fast",
      null,
    ]);
  });

  it("releases if a value or anything else has changed", () => {
    const bench = earlierCluster(project("haddock")).finalize();
    bench.set("wiki/KEY", "halibut");
    expect(deploymentsIn(bench, project(fromEnv))).toEqual(["web.2"]);
    bench.set("wiki/KEY", "haddock");
    bench.run(project(fromEnv, { more: 'user = "1000"' }));
    expect([bench.world.get(services, "web")?.row.stable?.number, bench.stable.template.command]).toEqual([
      2,
      ["serve", `--key=${fromEnv}`],
    ]);
  });

  it("by the command of 0.8.0 changes nothing, and unseals nothing", () => {
    const bench = earlierCluster(project("haddock")).finalize();
    expect(bench.plan(project("haddock"))).toEqual([]);
  });

  it("keeps its instances for a scope that has the application", () => {
    const bench = earlierCluster(project("haddock")).finalize();
    const ci: Identity = { name: "ci", role: "operator" };
    bench.must(AddOperator.of("ci", { role: "operator", scope: { applications: ["wiki"] } }));
    const { runs } = bench;
    bench.set("wiki/KEY", "haddock");
    bench.run(project(fromEnv), { as: ci });
    expect([bench.runs, bench.stable.template.environment["MODE"]]).toEqual([runs, "fast"]);
  });

  it("opens a secret for nobody who could not offer it a guess", () => {
    const bench = earlierCluster();
    bench.must(AddOperator.of("ci", { role: "operator", scope: { applications: ["blog"] } }));
    bench.set("wiki/KEY", "haddock");
    const openAs = (actor: Identity) =>
      bench.contextOf(actor, "").unseal?.({ path: "wiki/KEY" }, sealedAt(bench.world, "wiki/KEY")!);
    const others: readonly Identity[] = [
      { name: "ops", role: "viewer" },
      { name: "ci", role: "operator" },
      { name: "ann@acme", role: "operator" },
    ];
    expect([operator, ...others].map(openAs)).toEqual(["haddock", undefined, undefined, undefined]);
  });
});

it("a workload's value moves into a secret and back without a new revision", () => {
  const bench = earlierCluster().finalize();
  const file = (value: string) => ({ "solo.toml": `command = ["serve", "$\${HOME}", "${value}"]` });
  bench.run(file("haddock"));
  const { runs } = bench;
  bench.set("wiki/KEY", "haddock");
  for (const value of [fromEnv, "haddock"]) {
    bench.run(file(value));
    expect([bench.runs, bench.world.get(workloads, "solo")?.row.spec.template.command.at(-1)]).toEqual([runs, value]);
  }
  bench.run(file("halibut"));
  expect(bench.runs).not.toEqual(runs);
});

it("a preview whose .env names production's host is asked about, although that value is a secret", () => {
  const bench = new UpgradeBench().finalize();
  bench.run(
    project("plain", { more: '[[services]]\nname = "site"\ncommand = ["site"]\nroutes = [{ host = "wiki.example.com" }]' }),
  );
  const askedWith = (value: string) => {
    bench.set("pr-1/KEY", value);
    return (
      bench
        .planned(project("${secrets:pr-1/KEY}"), { choices: { name: "pr-1" } })
        .plan.questions?.map(({ key: asked }) => asked) ?? []
    );
  };
  expect(askedWith("https://wiki.example.com/cron")).toContain("host:wiki.example.com");
  expect(askedWith("https://elsewhere.example.com")).not.toContain("host:wiki.example.com");
});
