import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { canMount } from "../../../workloads/runtime/account.ts";
import { autoConf, setAwaited } from "./standby-files.ts";

it.runIf(await canMount())("commits stop waiting for a standby also on a full volume", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-full-"));
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=64k", "none", folder]);
  onTestFinished(() => {
    execFileSync("umount", [folder]);
    rmdirSync(folder);
  });
  writeFileSync(join(folder, autoConf), "work_mem = '1MB'\n");
  await setAwaited(folder, "aether_1_2");
  expect(() => writeFileSync(join(folder, "table"), Buffer.alloc(2 ** 20))).toThrow("ENOSPC");

  expect([await setAwaited(folder, null), await setAwaited(folder, null)]).toEqual([true, false]);
  expect(readFileSync(join(folder, autoConf), "utf8").replaceAll(/^#.*\n/gm, "")).toBe("work_mem = '1MB'\n");
  await expect(setAwaited(folder, "aether_1_2")).rejects.toThrow("ENOSPC");
});
