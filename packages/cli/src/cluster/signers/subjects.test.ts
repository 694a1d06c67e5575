import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { localSubject } from "./subjects.ts";

const folder = mkdtempSync(join(tmpdir(), "subjects-"));
afterAll(() => rmSync(folder, { recursive: true }));

function subjectOf(mark: string, at: number) {
  const file = join(folder, `${at}.img`);
  const bytes = Buffer.alloc(4_096, "noise");
  bytes.write(mark, at, "latin1");
  writeFileSync(file, bytes);
  return localSubject(file);
}

it("a file without a manifest is a system only if it is a disk image", async () => {
  await expect(subjectOf("", 1)).rejects.toThrow("1.img is no system: it has no manifest, and is no disk image");
  expect(await subjectOf("QFI\xfb", 0)).toMatchObject({ namespace: "aether-system" });
  expect(await subjectOf("EFI PART", 512)).toMatchObject({ namespace: "aether-system" });
});
