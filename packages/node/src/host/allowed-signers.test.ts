import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasKeygen } from "@aether/core/internal/identity/signature/testing/keygen";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import { checkSignature } from "@aether/core/internal/identity/signature/trust";
import type { Signer } from "@aether/core/internal/identity/signature/signer-policy";
import * as fc from "fast-check";
import { afterAll, describe, expect, it } from "vitest";
import { formatSigner, parseAllowedSigners } from "./allowed-signers.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-signers-"));
afterAll(() => rmSync(folder, { recursive: true }));
const ada = makeKey("ada");
const { key } = ada.signer;
const signature = ada.sign("aether-release", "text");
writeFileSync(join(folder, "sig"), signature);

function keygenAccepts(list: string): boolean {
  writeFileSync(join(folder, "signers"), list);
  const words = "-Y verify -f signers -I ada -n aether-release -s sig -O verify-time=20270615120000Z".split(" ");
  return spawnSync("ssh-keygen", words, { cwd: folder, input: "text" }).status === 0;
}

describe.skipIf(!hasKeygen)("agrees with ssh-keygen", () => {
  const withOptions = (isGood: boolean, ...options: string[]) => options.map((one) => [`ada ${one} KEY`, isGood] as const);
  it.each<readonly [string, boolean]>([
    ["# the team\n\n \tada,bob\tKEY ada@laptop, since 2026", true],
    ['"ada,Ada Lovelace" KEY', true],
    ['ada valid-before="20200101" KEY\nada KEY', true],
    ...withOptions(
      true,
      'namespaces="git,aether-*"',
      'NAMESPACES="a?ther-release"',
      'namespaces="*,!git,a b"',
      'namespaces="\\",*e*e"',
    ),
    ...withOptions(
      false,
      'namespaces="git"',
      'namespaces="*,!*release"',
      'namespaces="!git"',
      'namespaces="git, aether-release"',
    ),
    ...withOptions(false, 'namespaces="Aether-release"', 'namespaces="aether"'),
    ...withOptions(
      true,
      'valid-after="20270615120000Z"',
      'valid-before="202706151200Z"',
      'valid-after="20270101",valid-before="20280101"',
    ),
    ...withOptions(false, 'valid-after="20270615120001Z"', 'valid-before="20270615115959Z"', 'valid-before="20270615Z"'),
  ])("on %s", (written, isGood) => {
    const list = `${written.replaceAll("KEY", key)}\n`;
    const signers = parseAllowedSigners(list) as readonly Signer[];
    const signer = checkSignature(
      { signers, threshold: 1 },
      "aether-release",
      "text",
      signature,
      Date.UTC(2027, 5, 15, 12, 0, 0, 999),
    );
    expect([typeof signer !== "string", keygenAccepts(list)]).toEqual([isGood, isGood]);
    expect(keygenAccepts(signers.map(formatSigner).join("\n"))).toBe(isGood);
  });
});

it.each([
  ["KEY ada@laptop", "a name must stand before the key"],
  ["-----BEGIN OPENSSH PRIVATE KEY-----", "this is a private key"],
  ["ada cert-authority KEY", "cert-authority is not supported"],
  ["ada namespaces=git KEY", "neither a key nor"],
  ["Ada Lovelace KEY", "neither a key nor"],
  ['ada namespaces="git" valid-before="20300101" KEY', "commas separate options"],
  ['ada namespaces="a",namespaces="b" KEY', "given twice"],
  ['ada valid-before="2030-01-01" KEY', "a time is a date"],
  ['ada valid-before="20300231" KEY', "a time is a date"],
  ['ada valid-after="20300101",valid-before="20300101" KEY', "not later"],
  ['ada KEY valid-before="20300101"', "options must stand before the key"],
  ["ada KEY bob KEY", "two keys"],
  ["ada KEYx", "base64 is damaged"],
  [`ada ${key.replace("ed25519", "rsa")}`, 'written as "ssh-ed25519 BASE64"'],
  [`ada ${"x".repeat(1e6)}`, "more than 8192 characters"],
])("names the line and the cause: %#", (line, cause) => {
  const fault = parseAllowedSigners(`bob ${key}\n${line.replaceAll(/KEY(?!-)/g, key)}`);
  expect(fault).toEqual({ line: 2, message: expect.stringContaining(cause) });
});

it("never throws, and reads again what it prints of any list that it takes", async () => {
  const words = ["ada", " ", "\t", '"', "\\", ",", "#", "\n", 'namespaces="', 'valid-after="', "20270101", "1200", "Z", "*", key];
  const piece = fc.array(
    fc.oneof(
      fc.constantFrom(...words),
      fc.nat(0xff_ff).map((code) => String.fromCharCode(code)),
    ),
    { maxLength: 4 },
  );
  const line = fc
    .tuple(piece, piece, piece)
    .map(([a, b, c]) => `a${a.join("")} namespaces="*${b.join("")}" ${key} ${c.join("")}`);
  let taken = 0;
  await fc.assert(
    fc.property(line, (text) => {
      const signers = parseAllowedSigners(text);
      if ("line" in signers) return;
      taken++;
      expect(parseAllowedSigners(signers.map(formatSigner).join("\n"))).toEqual(signers);
    }),
    { numRuns: 500 },
  );
  expect(taken).toBeGreaterThan(10);
});
