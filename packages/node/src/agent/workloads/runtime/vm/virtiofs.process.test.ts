/** Debian 12 has only QEMU's virtiofsd. A script stands in for the one in Rust, with the rules of its `parse_compat`. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { probeVirtiofs } from "./virtiofs.ts";

function install(script: string): void {
  const folder = mkdtempSync(join(tmpdir(), "aether-virtiofsd-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, "virtiofsd"), `#!/bin/sh\n${script}`, { mode: 0o700 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
}

describe.skipIf(spawnSync("unshare", ["--mount", "true"]).status !== 0)("the probe of virtiofsd", () => {
  it.skipIf(!["/usr/libexec/virtiofsd", "/usr/lib/qemu/virtiofsd"].some(existsSync))("starts this computer's", async () => {
    expect(await probeVirtiofs()).toBeNull();
  });

  it("starts the one in Rust with options that it knows", async () => {
    install(`for word; do case $word in
  --help) echo '--shared-dir <SHARED_DIR>'; exit ;;
  --socket-path=*) socket=\${word#*=} ;;
  --shared-dir=/* | --log-level=error | --rlimit-nofile=* | -o | source=/*) ;;
  *) echo "error: Invalid compat argument '-o $word'" >&2; exit 2 ;;
esac; done
exec ${process.execPath} -e 'require("net").createServer().listen(process.argv[1])' $socket`);
    expect(await probeVirtiofs()).toBeNull();
  });

  it("passes on why one does not start", async () => {
    install("echo no such option >&2; exit 2");
    expect(await probeVirtiofs()).toBe("virtiofsd does not start: no such option");
  });
});
