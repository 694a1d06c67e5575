/** Stages and previews of one blueprint, through a deployment, a plan of files and a git source. */
import { describe, expect, it } from "vitest";
import { services } from "../../delivery/application/state.ts";
import { GenerateSecret } from "../../delivery/copies/commands.ts";
import { listMissingSecrets } from "../../delivery/copies/generated-secrets.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { SetSecret } from "../../workloads/secret/commands.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { SetTenant } from "../../workloads/tenant/commands.ts";
import { SetGitSource } from "../git-source/commands.ts";
import { commitCommand, outcomeOf, plainSpec, sourceIn } from "../git-source/testing/source-bench.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import { CopiesBench, sealed, shopText } from "../testing/copies-bench.ts";
import { exportTexts, objectsIn, readTexts } from "../testing/files.ts";

const staging = { stage: "staging" };
const mail = 'environment = { MAIL = "${secrets:mail/token}" }';
const specOf = (bench: CopiesBench, id: string) => bench.world.get(services, id)?.row.stable?.spec;

function withProduction(text = shopText()): CopiesBench {
  const bench = new CopiesBench();
  bench.deploy(text, { stage: "production" });
  return bench;
}

describe("a copy of a blueprint", () => {
  it("needs only a name to have its own services, secrets and hosts", () => {
    const bench = withProduction();
    expect(bench.deploy(shopText(), staging).warnings).toEqual([]);
    expect(specOf(bench, "shop-staging-web")?.template.uses).toEqual(["shop-staging-db"]);
    expect(specOf(bench, "shop-staging-db")?.template.environment).toEqual({ PASSWORD: "${secrets:shop-staging/db}" });
    expect(bench.world.get(services, "shop-staging-web")?.row.stable?.routes).toMatchObject([
      { host: "shop-staging.example.com" },
    ]);
    expect(sealedAt(bench.world, "shop-staging/db")).toBeDefined();
  });

  it("leaves the short ids to the original, when it is a preview that comes first", () => {
    const bench = new CopiesBench();
    bench.deploy(shopText(), { name: "shop-pr-12" });
    expect(bench.deploy(shopText()).services.map(({ name }) => name)).toEqual(["db", "web"]);
  });

  it("passes on what only looks like a reference to the application, and refuses a stage that it has not", () => {
    const bench = withProduction(shopText({ web: 'environment = { A = "${app:name} $${env:app.name} ${env:app.stage}" }' }));
    expect(specOf(bench, "web")?.template.environment).toEqual({ A: "$${app:name} $${env:app.name} production" });
    const { faults } = readTexts({ "a.toml": shopText({ web: 'environment = { A = "${env:app.stage}" }' }) });
    expect(faults.map(({ message }) => message)).toEqual(["${env:app.stage} has no value here"]);
  });

  it("never replaces an application of another blueprint", () => {
    const bench = withProduction();
    bench.deploy(blueprintText("blog"));
    expect(bench.refusal(shopText(), { name: "blog" })).toBe("blog is another application, and no copy of shop");
  });

  it("is exported and applied again without a change", () => {
    const bench = withProduction();
    bench.deploy(shopText(), { name: "shop-pr-12" });
    expect(bench.plan(exportTexts(bench.world, operator))).toEqual([]);
  });

  it("is all that files give under another name", () => {
    const { objects, warnings } = readTexts({ "shop.toml": shopText(), "queue.toml": workloadText() }, undefined, "shop-next");
    expect(objects.map(({ name }) => name)).toEqual(["shop-next"]);
    expect(warnings).toContain("queue.toml is left out: only a blueprint is deployed under another name");
  });
});

describe("what two copies would share", () => {
  const backup = '[services.backup]\nrepository = "/mnt/backups"\npassword = "${secrets:${env:app.name}/restic}"';
  const volume = 'volumes = [{ name = "files", path = "files", size = "1GiB" }]';
  it.each([
    ["secret:mail/token", { web: mail }],
    ["service:shop/db", { staging: 'services.web.uses = ["shop/db"]' }],
    ["service:shop/db", { staging: 'services.db.name = "db-staging"' }],
    ["service:shop/db", { staging: 'environment = { DB = "postgres://app:x@db.shop.app.aether:5432" }' }],
    ["service:queue", {}],
    ["host:shop.example.com", { staging: 'services.web.routes = [{ host = "shop.example.com", path = "/beta" }]' }],
    ["host:shop.example.com", { web: 'environment = { CRON = "https://shop.example.com/cron" }' }],
    ["repository:/mnt/backups", { web: `${volume}\n${backup}` }],
  ])("is asked for as %s", (key, keys) => {
    const text = key === "service:queue" ? shopText().replace('uses = ["db"]', 'uses = ["db", "queue"]') : shopText(keys);
    const bench = withProduction(text);
    expect(bench.questions(text, staging)).toEqual([key]);
    expect(bench.refusal(text, staging)).toMatch(/^shop-staging would share the .* with shop$/);
    expect(bench.refusal(text, { ...staging, fields: { confirm: ["secret:other"] } })).not.toBe("accepted");
    expect(bench.refusal(text, { ...staging, fields: { confirm: [key] } })).toBe("accepted");
  });

  it("is asked once, and is a warning until the blueprint states it", () => {
    const text = shopText({ web: mail });
    const bench = withProduction(text);
    bench.deploy(text, { ...staging, fields: { confirm: ["secret:mail/token"] } });
    expect(bench.deploy(text, staging).warnings).toEqual([expect.stringContaining("shares the secret mail/token with shop")]);
    const stated = shopText({ web: mail, top: 'shared = ["secret:mail/token"]' });
    expect(bench.deploy(stated, staging).warnings).toEqual([]);
    expect(bench.refusal(stated, { name: "shop-pr-12" })).toBe("accepted");
  });

  it("is asked of production too, when it comes second", () => {
    const bench = new CopiesBench();
    bench.deploy(shopText({ web: mail }), staging);
    expect(bench.refusal(shopText({ web: mail }))).toBe("shop would share the secret mail/token with shop-staging");
  });

  it("is never the same route", () => {
    const text = shopText().replace("${env:app.name}.example", "www.example");
    const refusal = withProduction(text).refusal(text, { ...staging, fields: { confirm: ["host:www.example.com"] } });
    expect(refusal).toBe("shop has the route www.example.com/, so shop-staging cannot have it");
  });

  it("tells a tenant nothing of another's application", () => {
    const bench = withProduction(shopText({ web: mail }));
    bench.must(SetTenant.of("acme", { tenant: { quota: {}, vlan: null } }));
    const keys = `image = "registry.example.com/spy@sha256:${"1".repeat(64)}"\nenvironment = { A = "shop.example.com" }`;
    const text = `copy_of = "shop"\n${blueprintText("spy", keys)}`;
    expect(bench.questions(text)).toEqual(["host:shop.example.com"]);
    expect(bench.questions(text, { as: { name: "ann@acme", role: "operator" } })).toEqual([]);
  });

  it("is a warning of a plan of files, and stops a git source's commit", () => {
    const texts = { "shop.toml": shopText({ web: mail }) };
    const bench = withProduction(texts["shop.toml"]);
    const { warnings } = bench.planned(texts, { choices: staging }).plan;
    expect(warnings).toEqual([expect.stringContaining("shop-staging would share the secret mail/token with shop")]);

    bench.must(SetGitSource.of("fleet", { spec: { ...plainSpec, appName: "shop-next" } }));
    const commit = (text: string): string => {
      const objects = objectsIn({ "shop.toml": text }, bench.world, operator, { name: "shop-next" });
      return outcomeOf(bench.try(...commitCommand(bench.world, `${text.length} characters`, {}, { objects })));
    };
    expect(commit(texts["shop.toml"])).toBe("GitCommitGated");
    expect(sourceIn(bench.world).row.blocked?.gate?.reasons.join()).toContain("would share the secret mail/token");
    expect(commit(shopText({ web: mail, top: 'shared = ["secret:mail/token"]' }))).toBe("GitCommitApplied");
  });
});

describe("a change of an application's stage", () => {
  it("names both stages, and needs consent to just that change", () => {
    const bench = withProduction();
    const test = (fields: object) => bench.refusal(shopText(), { stage: "test", fields });
    expect(test({ replace: true })).toBe(
      "shop runs as the stage production, and the stage test would replace it and get its data",
    );
    expect(test({ confirm: ["stage:staging:test"] })).not.toBe("accepted");
    const { plan } = bench.planned({ "shop.toml": shopText() }, { choices: { stage: "test" } });
    expect(plan).toMatchObject({ warnings: { length: 1 }, questions: [{ key: "stage:production:test" }] });
    expect(test({ confirm: ["stage:production:test"] })).toBe("accepted");
  });

  it("is asked for also where the application had none", () => {
    const bench = new CopiesBench();
    bench.deploy(shopText());
    expect(bench.questions(shopText(), { stage: "test" })).toEqual(["stage:none:test"]);
  });
});

describe("a generated secret", () => {
  it("never replaces a value, also not one that was set while it was made", () => {
    const bench = new CopiesBench();
    bench.must(bench.deployCommand(shopText()));
    expect(listMissingSecrets(bench.world)).toEqual(["shop/db"]);
    bench.must(SetSecret.of("shop/db", { sealed: { ...sealed, data: "1".repeat(40) } }));
    expect(bench.must(GenerateSecret.of("shop/db", { sealed }), memberOf("n1")).events).toEqual([]);
  });

  it.each([
    ["bmc/password", "its folder is for the members' own use"],
    ["shop/bd", "no service or job names it"],
  ])("cannot be %s", (path, cause) => {
    const text = shopText().replace('["${env:app.name}/db"]', `["${path}"]`);
    expect(new CopiesBench().refusal(text)).toBe(`the secret ${path} cannot be generated: ${cause}`);
  });
});
