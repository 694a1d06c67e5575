import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { writeTarball } from "../../base/bundle/tarball.ts";
import { checkProcessors, readBundleProcessor } from "./bundle-processor.ts";

it.each([
  [62, "x64"],
  [183, "arm64"],
])("the first bytes of a bundle whose Node is for the machine %i tell %s", async (machine, expected) => {
  const folder = mkdtempSync(join(tmpdir(), "aether-bundle-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const node = randomBytes(300_000);
  node.writeUInt16LE(machine, 18);
  const files = [
    { name: "aether/bin/node", from: node, executable: true },
    { name: "aether/aetherd.js", from: randomBytes(50_001), executable: false },
  ];
  await writeTarball(join(folder, "bundle"), files, 1);
  const bytes = readFileSync(join(folder, "bundle"));
  const heads = [bytes.subarray(0, 100_000), bytes.subarray(0, 40_000), Buffer.from("<html>")];
  expect(heads.map(readBundleProcessor)).toEqual([expected, undefined, undefined]);
});

it.each([
  ["x64", ["x86"], ["ok"]],
  ["arm64", ["Arm64"], ["ok"]],
  ["x64", ["arm"], ["no"]],
  [undefined, ["X86_64", "ARM64"], ["no"]],
  [undefined, ["arm64"], []],
] as const)("a bundle for %s and sizes with %j are judged %j", (ofBundle, ofSizes, verdicts) => {
  expect(checkProcessors(ofBundle, ofSizes).map(({ verdict }) => verdict)).toEqual(verdicts);
});
