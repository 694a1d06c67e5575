import { exportFleet } from "@aether/core/internal/metal/fleet-file/write";
import { ApplyBench, workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { describe, expect, it } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { secretsOf, withReviewHint } from "./review.ts";
import { aetherInFolder as aether } from "./testing/in-folder.ts";

const value = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]";
const sops = (lines = "", recipients = "age"): string =>
  `db:\n  password: ${value}\n${lines}sops:\n  ${recipients}:\n    - enc: x\n  mac: ${value}\n  unencrypted_suffix: _unencrypted\n`;
const web = { "web.toml": workloadText() };

describe("a file that declares nothing", () => {
  const empty = ["", "\uFEFF", " \r\n\t\n", "# generated\n# command = []\n", Buffer.from("\uFEFF\r\n", "utf16le")];

  it.each(["diff", "apply"])("is refused by aether %s --prune", async (verb) => {
    for (const text of empty)
      await expect(aether(`${verb} DIR --prune`, { ...web, "db.toml": text })).rejects.toThrow(
        "db.toml:1:1: this file declares nothing",
      );
  });

  it("gives a warning where nothing is pruned", async () => {
    for (const text of empty)
      expect(await aether("validate DIR", { ...web, "db.toml": text })).toMatch(
        /warning: DIR.db.toml declares nothing.*no faults/s,
      );
  });

  it("makes `apply` ask on a terminal, and refuse a script", async () => {
    const apply = (inIsTerminal: boolean) =>
      aether("apply DIR", { ...web, "db.toml": "# later\n" }, { inIsTerminal, ask: async () => "n" });
    await expect(apply(true)).rejects.toThrow("not confirmed");
    await expect(apply(false)).rejects.toMatchObject({ code: 4, hint: expect.stringContaining("--yes") });
  });

  it("on purpose has an empty table, as the export of a cluster without machines does", async () => {
    const files = { ...web, "fleet.toml": exportFleet({}, "toml"), "more.json": exportFleet({}, "json") };
    expect(await aether("validate DIR", files)).toBe("no faults in 3 files: 1 object\n");
  });
});

describe("a SOPS file", () => {
  it.each(["validate DIR", "diff DIR", "validate DIR/db.sops.yaml"])("that is not encrypted is a fault of `%s`", async (line) => {
    await expect(aether(line, { ...web, "db.sops.yaml": "db:\n  password: planted\n" })).rejects.toMatchObject({
      code: exit.usage,
      message: expect.stringMatching(
        /db.sops.yaml: it is not encrypted, so its values are known to all who read the repository$/,
      ),
    });
  });

  it.each([
    [sops("token: planted\n"), "token is not encrypted"],
    [sops("", "pgp"), "not encrypted to an age key"],
    [sops(`aether-git/age: ${value}\n`), "is a credential of git sources"],
    [sops(), "db/password is also in another file"],
  ])("is refused where the source would refuse it with any key: %#", async (text, message) => {
    await expect(aether("validate DIR", { "a.sops.yaml": text, "b.sops.yml": sops() })).rejects.toThrow(message);
  });

  it("has its secrets named, also with CRLF, while the configuration of sops is left alone", async () => {
    const text = sops("port_unencrypted: 1\n").replaceAll("\n", "\r\n");
    expect(await aether("validate DIR", { ...web, "db.sops.yaml": text, ".sops.yaml": "creation_rules: []" })).toBe(
      "warning: DIR/db.sops.yaml: empty or not encrypted, and so left out: port_unencrypted\n" +
        "note: DIR/db.sops.yaml has 1 secret for a git source: db/password; values are not decrypted, and not compared\n" +
        "no faults in 2 files: 1 object\n",
    );
  });
});

describe("a folder with other tools' files", () => {
  const others = { "package.json": '{ "name": "web", "scripts": {} }', "Cargo.toml": "[package]" };

  it("is read without them, and each that is left out is named", async () => {
    expect(await aether("validate DIR", { ...web, ...others, "secrets.enc.yaml": sops() })).toBe(
      "warning: DIR/secrets.enc.yaml sets no secrets: only *.sops.yaml and *.sops.json are decrypted\n" +
        "note: left out as files of other tools: DIR/Cargo.toml, DIR/package.json\n" +
        "no faults in 1 file: 1 object\n",
    );
  });

  it("is still refused for a misspelt file, and so is such a file that is named", async () => {
    await expect(aether("validate DIR", { ...web, ...others, "pools.toml": "[pols.a]" })).rejects.toThrow("pools.toml:1:2");
    await expect(aether("validate DIR/package.json", others)).rejects.toThrow("is not known here");
    await expect(aether("validate DIR", others)).rejects.toThrow("has no .toml or .json file of Aether's");
    await expect(aether("apply DIR --prune", { "a.toml": "[classes]", "b.toml": "[xyz.a]" })).rejects.toThrow("might remove");
  });
});

it.each([
  [workloadText('environment = { A = "${env:HOME}" }'), "a git source has no environment"],
  ['name = "web"\n[build]\ncontext = "."', "a git source runs no [build]"],
])("`aether diff` for a git source refuses what that would: %#", async (text, message) => {
  await expect(aether("diff DIR --owner git:fleet", { "web.toml": text })).rejects.toThrow(message);
  await expect(aether("diff DIR --owner ci", { "web.toml": text })).rejects.not.toThrow("git source");
});

it("only a git source brings the secrets of SOPS files", () => {
  const secrets = [{ name: "db/password", file: "db.sops.yaml" }];
  expect(["git:fleet", "ci", undefined].map((owner) => secretsOf({ owner, secrets }))).toEqual([["db/password"], [], []]);
});

it.each([
  ["git:fleet", /^to see what a commit would change, add --owner git:fleet$/],
  ["ci", /^change it in that owner's files/],
])("a review of what %s owns has a hint for that owner", (owner, hint) => {
  const bench = new ApplyBench();
  bench.applyFiles(web, { owner });
  const { plan } = bench.planned({ "web.toml": workloadText("replicas = 2") });
  expect(plan.faults.map(withReviewHint)).toMatchObject([{ hint: expect.stringMatching(hint) }]);
});
