/** What the real `sops` writes never becomes a value, wherever a file is named. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { encryptWithSops, hasSops } from "@aether/node/internal/sources/git/testing/upstream";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { afterAll, describe, expect, it } from "vitest";
import { aetherInFolder as aether, type FolderFiles } from "./testing/in-folder.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-ciphertext-"));
afterAll(() => rmSync(folder, { recursive: true }));
const recipient = await identityToRecipient(await generateX25519Identity());

const plainTexts = {
  env: "PASSWORD=example\n",
  yaml: "PASSWORD: example\n",
  json: '{"PASSWORD": "example"}',
  ini: "[db]\nPASSWORD = example\n",
  bin: "example",
};
const encrypt = (format: keyof typeof plainTexts): string => encryptWithSops(plainTexts[format], recipient, folder, format);

const asSaved = (text: string): readonly Uint8Array[] => [
  Buffer.from(text),
  Buffer.from(`# a comment\n${text}`),
  Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`),
  Buffer.from(text.replaceAll("\n", "\r")),
  Buffer.from(`\uFEFF${text}`, "utf16le"),
  Buffer.from(text, "utf16le").swap16(),
];

const withFile = (source: string): string => workloadText(`[[files]]\npath = "app.conf"\nsource = "${source}"`);
const compose = (keys: string, top = ""): FolderFiles => ({
  "compose.yaml": `name: shop\nservices:\n  web:\n    image: nginx\n    ${keys}\n${top}\n`,
});

/** Each names the file `locked`. */
const waysIn: readonly (readonly [line: string, files: FolderFiles])[] = [
  ["validate DIR", { "web.toml": workloadText('env_file = "locked"') }],
  ["run DIR/web.toml", { "web.toml": workloadText('env_file = "locked"') }],
  ["validate DIR", { "web.toml": withFile("locked") }],
  ["validate DIR", { "shop.toml": 'name = "shop"\n[[services]]\nname = "web"\ncommand = ["serve"]\nenv_file = "locked"' }],
  ["apply DIR/locked", {}],
  ["import compose DIR --offline", compose("env_file: locked")],
  ["import compose DIR --offline --variables DIR/locked", compose("")],
  ["import compose DIR --offline", compose("secrets: [key]", "secrets: { key: { file: locked } }")],
  ["import compose DIR --offline", compose("configs: [key]", "configs: { key: { file: locked } }")],
  ["secret set db/password @DIR/locked", {}],
  ["git add https://git.example.org/ops/fleet.git --token @DIR/locked", {}],
];

describe.skipIf(!hasSops)("a file that SOPS has encrypted", { timeout: 120_000 }, () => {
  it.each(["env", "yaml", "json", "ini", "bin"] as const)("as %s is refused, however it was saved", async (format) => {
    for (const locked of asSaved(encrypt(format)))
      for (const [line, files] of waysIn)
        await expect(aether(line, { ...files, locked }), line).rejects.toThrow("is encrypted with SOPS");
  });

  it("is refused also without its metadata, and as one value", async () => {
    const line = encrypt("env").split("\n")[0] ?? "";
    const value = line.slice("PASSWORD=".length);
    for (const keys of ['env_file = "locked"', `environment = { PASSWORD = "${value}" }`])
      await expect(aether("validate DIR", { "web.toml": workloadText(keys), locked: line })).rejects.toThrow(
        "PASSWORD is encrypted with SOPS",
      );
    await expect(aether("secret set db/password @DIR/locked", { locked: `${value}\n` })).rejects.toThrow("encrypted with SOPS");
  });

  it("reaches a program that decrypts it itself: as an asset, or inside another file", async () => {
    const asset = 'image = "docker.io/library/nginx:1"\n[[assets]]\nsource = "./app.env"\npath = "/app.env"';
    const inner = `write_files:\n  - content: |\n${encrypt("yaml").replaceAll(/^/gm, "      ")}`;
    const files = { "app.env": encrypt("env"), "a.toml": asset, "b.toml": withFile("inner"), inner };
    expect(await aether("validate DIR", files)).toContain("no faults");
    const imported = await aether("import compose DIR --offline", { ...files, ...compose("volumes: [./app.env:/app.env:ro]") });
    expect(imported).toContain("app.env is encrypted with SOPS, and stays so");
    expect(imported).not.toContain("${secrets:");
  });
});
