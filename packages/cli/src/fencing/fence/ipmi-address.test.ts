import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readFenceLevelsFile } from "./levels-file.ts";

const { addresses }: { addresses: { id: string; address: string; expected: object | null }[] } = JSON.parse(
  readFileSync(new URL("../../../../../fixtures/cases/machines/bmc.json", import.meta.url), "utf8"),
);

it.each(addresses)("$id: the BMC at $address", async ({ address, expected }) => {
  const folder = mkdtempSync(join(tmpdir(), "aether-levels-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "bmc.toml");
  writeFileSync(file, `[[levels]]\ntype = "ipmi"\nhost = "${address}"\nuser = "a"\npassword = "\${secrets:bmc/password}"\n`);
  expect(await readFenceLevelsFile(file).catch(() => [null])).toMatchObject([expected]);
});
