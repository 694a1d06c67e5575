/** The guards around a volume's only copy, with scripts in the place of DRBD's and LVM's programs. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { LvmDriver } from "../drivers/lvm.ts";
import { KernelDevice } from "./kernel-device.ts";

const id = "db.0.data";
let folder = "";

function install(program: string, script: string): void {
  writeFileSync(join(folder, program), `#!/bin/sh\necho "${program} $*" >>"${folder}/calls"\n${script}\n`, { mode: 0o755 });
}
const calls = (): string => readFileSync(join(folder, "calls"), "utf8");

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "aether-drbd-"));
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

it("does not take an incomplete copy for whole when it is to grow", async () => {
  const state = ["resource role:Secondary suspended:no", "device minor:1000 disk:Inconsistent", "-"];
  install("drbdsetup", state.map((line) => `echo exists ${line}`).join("\n"));
  for (const program of ["drbdmeta", "blkdiscard"]) install(program, "");
  install("lvm", `echo 'aether.drbd_${id}|16777216B||-wi-a-----||device'`);
  const host = { address: "10.0.0.1", secret: "", version: "8.4.11" };
  const device = new KernelDevice({ host, dataDir: folder, lvm: new LvmDriver("of-no-host"), orderOf: () => undefined }, id);
  await expect(device.promoteOnlyCopy({ sizeBytes: 2 ** 25, type: "device" })).rejects.toThrow("inconsistent");
  expect(calls()).not.toMatch(/lvextend|create-md|primary/);
  expect(readdirSync(folder, { recursive: true }).join()).not.toContain("seed");
});
