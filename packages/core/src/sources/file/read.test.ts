import { Ajv } from "ajv";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "smol-toml";
import { describe, expect, it } from "vitest";
import { grantKeys } from "../../workloads/tenant/grants.ts";
import { kindsOfTree } from "./file-kinds.ts";
import { workloadText } from "../testing/apply-bench.ts";
import { readTexts, type Texts } from "../testing/files.ts";
import { jsonSchemas } from "./json-schema.ts";
import { fleetTables, type Pins } from "./read.ts";
import { renderReference } from "./reference.ts";
import { fileKeyOf } from "../../metal/objects/keys.ts";

const root = join(import.meta.dirname, "../../../../..");
const faultsIn = (texts: Texts) => readTexts(texts).faults.map(({ file, line, message }) => `${file}:${line}: ${message}`);
const specIn = (texts: Texts) => readTexts(texts).objects[0]?.build({} as Pins);

describe("files of all kinds", () => {
  it("are told apart by their keys", () => {
    const { objects, clusters } = readTexts({
      "a/web.toml": workloadText(),
      "vm.toml": 'name = "vm"\nkind = "vm"\ncdrom = "install"',
      "b.toml": 'name = "shop"\n[[services]]\ncommand = "a"',
      "c.toml": "[pools.batch]\n[tenants.shop]",
      "d.toml": '[cluster]\nname = "dev"',
    });
    expect(objects.map(({ kind, name }) => `${kind} ${name}`)).toEqual([
      "pool batch",
      "tenant shop",
      "workload web",
      "workload vm",
      "application shop",
    ]);
    expect(clusters.map(({ file }) => file)).toEqual(["d.toml"]);
    for (const key of ["build", "cdrom"]) expect(kindsOfTree({ [key]: {} })).toEqual(["workload file"]);
    for (const key of Object.keys(fleetTables)) expect(kindsOfTree({ [fileKeyOf(key)]: {} })).toEqual(["fleet file"]);
  });

  it("have all their faults told at once, each at its line", () => {
    expect(
      faultsIn({
        "web.toml": workloadText(),
        "again.toml": workloadText('name = "web"'),
        "db.toml": workloadText('memroy = "1GiB"'),
        "t.toml": '[tenants.shop]\nports = [80]\n[entrances.a1]\nidle = "1s"\n[receivers.r]\ntype = "slack"\n[tenant.b]',
      }),
    ).toEqual([
      expect.stringMatching(/^t.toml:2: ports must be .* from 1024/),
      "t.toml:4: idle is not known here",
      "t.toml:5: url is missing",
      "t.toml:7: tenant is not known here",
      "db.toml:2: memroy is not known",
      "again.toml:2: workload web is also in web.toml",
    ]);
  });

  it("take the stage that is chosen, else their own, and need none", () => {
    const staged = 'name = "a"\nstage = "test"\n[[services]]\ncommand = "a"\n[stages.test]\n[stages.live]';
    const stages = (stage?: string) =>
      readTexts({ "a.toml": staged, "b.toml": 'name = "b"\n[[services]]\ncommand = "a"' }, stage).objects.map(
        ({ build }) => (build({ spec: () => ({}) } as unknown as Pins) as { stage?: string }).stage,
      );
    expect([stages(), stages("live")]).toEqual([
      ["test", undefined],
      ["live", undefined],
    ]);
  });

  it("can give a tenant every grant, so that applying one takes none away unseen", () => {
    expect(Object.keys(fleetTables["tenants"]?.value.keys ?? {})).toEqual(expect.arrayContaining([...grantKeys]));
  });

  it("put no password and no private key into the log, or into a message", () => {
    const certificate = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";
    const withKey = `-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n${certificate}`;
    const receiver = (ca: string) => `[receivers.r]\ntype = "webhook"\nurl = "https://a.org"\nca = ${JSON.stringify(ca)}`;
    expect(specIn({ "r.toml": receiver("ca.pem"), "ca.pem": withKey })).toMatchObject({ target: { ca: certificate } });
    const fencing = '[[fencing.n1.levels]]\ntype = "ipmi"\nhost = "bmc"\nuser = "a"\npassword = "hunter2"';
    const { faults } = readTexts({ "r.toml": receiver(withKey), "f.toml": fencing });
    expect(faults.map(({ message }) => message.split(" ")[0])).toEqual(["ca", "password"]);
    expect(JSON.stringify(faults)).not.toContain("hunter2");
  });
});

describe("the JSON Schemas", () => {
  const validators = new Map(
    Object.entries(jsonSchemas).map(([kind, schemaOf]) => [kind, new Ajv({ strict: false }).compile(schemaOf())]),
  );
  const errorsOf = (kind: string, text: string) =>
    validators.get(kind)?.(parse(text)) === true ? [] : validators.get(kind)?.errors;

  it.each([
    ["workload", "fixtures/workloads/*.toml"],
    ["blueprint", "fixtures/applications/**/blueprint.toml"],
    ["fleet", "fixtures/fleet/*.toml"],
    ["cluster", "fixtures/clusters/*.toml"],
  ])("take the examples of a %s", (kind, pattern) => {
    const paths = globSync(pattern, { cwd: root }).filter((path) => !/future|fault|not-toml/.test(path));
    expect(paths).not.toEqual([]);
    for (const path of paths) expect(errorsOf(kind, readFileSync(join(root, path), "utf8")), path).toEqual([]);
  });

  it.each([
    ["workload", "memroy = 1"],
    ["workload", 'kind = "pod"'],
    ["workload", "memory = 5"],
    ["blueprint", '[[services]]\ntype = "job"'],
    ["fleet", '[receivers.r]\ntype = "slack"'],
    ["cluster", "[cluster]\nsize = true"],
  ])("refuse in a %s: %s", (kind, text) => expect(errorsOf(kind, text)).not.toEqual([]));
});

it("docs/reference/fleet-toml-services.md is what the tables say (rewrite it with AETHER_WRITE_DOCS=1)", () => {
  const path = join(root, "docs/reference/fleet-toml-services.md");
  const mark = "<!-- The rest is generated from packages/core/src/sources/file/tables.ts. -->";
  const [head = ""] = readFileSync(path, "utf8").split(mark);
  const page = `${head}${mark}\n\n${renderReference()}`;
  if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(path, page);
  expect(readFileSync(path, "utf8")).toBe(page);
  const example = /```toml\n([^`]+)/.exec(head)?.[1] ?? "";
  expect([faultsIn({ "a.toml": example }), readTexts({ "a.toml": example }).objects.length]).toEqual([[], 5]);
});
