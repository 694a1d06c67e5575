/** The reader of SOPS files, against `sops` itself. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import * as fc from "fast-check";
import { afterAll, describe, expect, it } from "vitest";
import { InputFault } from "../../base/process/input-fault.ts";
import { listSops, openSops } from "./sops.ts";
import { encryptWithSops, hasSops } from "./testing/upstream.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-sops-"));
afterAll(() => rmSync(folder, { recursive: true }));

const key = await generateX25519Identity();
const other = await generateX25519Identity();
const recipients = `${await identityToRecipient(other)},${await identityToRecipient(key)}`;
const plain =
  '# a comment\ndb:\n  password: "pä:ss"\n  port: 5432\n  "2": true\n  "1": 1.5\ncert: |\n  a\n  b\n' +
  'none: ""\nnothing:\nsize_unencrypted: 12\non_unencrypted: false\n';
const values = { "db/password": "pä:ss", "db/port": "5432", "db/2": "true", "db/1": "1.5", cert: "a\nb\n" };

const open = async (text: string, identities = `# created: today\n${key}\n`) =>
  Object.fromEntries(Array.from((await openSops(text, identities)).values, ([name, value]) => [name, String(value)]));

function sopsAccepts(text: string): boolean {
  writeFileSync(join(folder, "file.yaml"), text);
  return spawnSync("sops", ["decrypt", join(folder, "file.yaml")], { env: { ...process.env, SOPS_AGE_KEY: key } }).status === 0;
}

describe.skipIf(!hasSops)("a SOPS file", { timeout: 60_000 }, () => {
  const file = hasSops ? encryptWithSops(plain, recipients, folder) : "";

  it("gives its encrypted values, as YAML or JSON, with CRLF, and with a MAC of these alone", async () => {
    expect([await open(file), await open(file.replaceAll("\n", "\r\n"))]).toEqual([values, values]);
    expect((await openSops(file, key)).skipped).toEqual(["none", "nothing", "size_unencrypted", "on_unencrypted"]);
    expect(await open(encryptWithSops('{"b": {"2": "x", "1": 7}}', recipients, folder, "json"))).toEqual({
      "b/2": "x",
      "b/1": "7",
    });
    writeFileSync(join(folder, "rules.yaml"), `creation_rules:\n  - mac_only_encrypted: true\n    age: ${recipients}\n`);
    writeFileSync(join(folder, "partial.yaml"), plain);
    const { stdout } = spawnSync("sops", ["--config", "rules.yaml", "encrypt", "partial.yaml"], {
      cwd: folder,
      encoding: "utf8",
    });
    expect([stdout.includes("mac_only_encrypted: true"), await open(stdout)]).toEqual([true, values]);
  });

  it.each<[string, (text: string) => string]>([
    ["a removed line", (text) => text.replace(/^ +port: .*\n/m, "")],
    ["a changed clear value", (text) => text.replace("unencrypted: 12", "unencrypted: 13")],
    ["an added value", (text) => `added: mine\n${text}`],
    ["two lines in another order", (text) => text.replace(/^( +password: .*\n)( +port: .*\n)/m, "$2$1")],
    ["a value under another key", (text) => text.replace("password:", "token:")],
    ["another date", (text) => text.replace(/lastmodified: "\d/, 'lastmodified: "1')],
    ["no MAC", (text) => text.replace(/^ +mac: .*\n/m, "")],
  ])("is refused with %s, as by sops", async (_title, alter) => {
    expect([sopsAccepts(file), sopsAccepts(alter(file))]).toEqual([true, false]);
    await expect(open(alter(file))).rejects.toThrow("changed without sops");
  });

  it.each([
    [
      "yaml",
      "0.0000001 1e21 -1.5e-9 123456789.125 1e300 5e-324 100.0 -0.0 .inf -.inf .nan 0x1F 2026-01-02 2026-01-02T03:04:05.5+01:00",
    ],
    ["json", "0.0000001 1e21 -1.5e-9 12345678901234567890 100.0 -0.0"],
  ])("may have clear numbers and dates in %s, whose MAC sops computes in its own way", async (type, written) => {
    const clear = written.split(" ").map((value, index) => `"n${index}_unencrypted": ${value}`);
    const text = encryptWithSops(`{${clear.join(", ")}, "password": "x"}`, recipients, folder, type);
    expect(await open(text)).toEqual({ password: "x" });
  });

  it("may have several documents, of which none can be dropped or moved", async () => {
    const text = encryptWithSops("db:\n  password: a\n---\n# a comment\ndb:\n  user: b\n---\ntoken: c\n", recipients, folder);
    expect(await open(text)).toEqual({ "db/password": "a", "db/user": "b", token: "c" });
    expect(listSops(text).names).toEqual(["db/password", "db/user", "token"]);
    const documents = text.split(/^---\n/m);
    for (const altered of [documents.slice(1), documents.toReversed()].map((each) => each.join("---\n"))) {
      expect(sopsAccepts(altered)).toBe(false);
      await expect(open(altered)).rejects.toThrow("changed without sops");
    }
    await expect(open(encryptWithSops("a: x\n---\na: y\n", recipients, folder))).rejects.toThrow("it has a twice");
  });

  it("keeps a password's case when its type is changed, which no MAC covers", async () => {
    const text = encryptWithSops("a: Mixed\n", await identityToRecipient(key), folder);
    expect(await open(text.replace("type:str", "type:bool"))).toEqual({ a: "Mixed" });
  });

  it("names the cause if it is for another key, or not encrypted", async () => {
    await expect(open(file, await generateX25519Identity())).rejects.toThrow("not encrypted to the source's age key");
    await expect(open(file, "planted")).rejects.toThrow("is no key of age");
    await expect(open(plain)).rejects.toThrow("it is not encrypted");
  });

  it("gives the same values or a fault without them, wherever it is damaged", async () => {
    const damage = fc.tuple(fc.nat(file.length), fc.nat(3), fc.string({ maxLength: 3 }));
    const holds = async ([at, cut, added]: [number, number, string]): Promise<void> => {
      const opened = await open(file.slice(0, at) + added + file.slice(at + cut)).catch((error: unknown) => error);
      if (opened instanceof InputFault) expect(opened.message).not.toContain("pä:ss");
      else expect(opened).toEqual(values);
    };
    await fc.assert(fc.property(damage, holds), { seed: 31, numRuns: 200 });
  });
});
