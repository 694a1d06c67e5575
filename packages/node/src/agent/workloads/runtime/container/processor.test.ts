import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { processorName } from "@aether/core/internal/workloads/spec/processors";
import { expect, it, onTestFinished } from "vitest";
import { requireProcessor } from "./processor.ts";

it("a node refuses an image for another processor, unless it emulates that", () => {
  const emulators = mkdtempSync(join(tmpdir(), "aether-binfmt-"));
  onTestFinished(() => rmSync(emulators, { recursive: true }));
  requireProcessor(processorName(process.arch), emulators);
  expect(() => requireProcessor("s390x", emulators)).toThrow("its image is built for s390x");
  writeFileSync(join(emulators, "qemu-s390x"), "");
  requireProcessor("s390x", emulators);
});
