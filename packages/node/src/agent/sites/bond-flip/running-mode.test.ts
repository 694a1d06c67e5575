import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { checkBridges } from "./running-mode.ts";

it("a flip is refused under a bridge whose STP would outlast the link's timeout", async () => {
  const root = mkdtempSync(join(tmpdir(), "aether-bridge-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const folder = join(root, "sys/class/net/br0/bridge");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "forward_delay"), "1500\n");
  const check = (stp: number, linkTimeoutMs: number) => {
    writeFileSync(join(folder, "stp_state"), `${stp}\n`);
    return checkBridges(root, ["bond0", "br0"], linkTimeoutMs);
  };
  await expect(check(1, 8_000)).rejects.toThrow("the bridge br0 runs STP, and would pass nothing for 30 s");
  await expect(check(1, 40_000)).resolves.toBeUndefined();
  await expect(check(0, 8_000)).resolves.toBeUndefined();
});
