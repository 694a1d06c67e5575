import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { checkSftp } from "./sftp-check.ts";

it("the private key never reaches the member's disk", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-sftp-stub-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const stub = `#!/bin/sh\nuntil [ "$1" = -i ]; do shift; done\nstat -f -c %T "$2" >${folder}/seen\n`;
  writeFileSync(join(folder, "sftp"), stub, { mode: 0o755 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  // The tests' own temporary folder may be in memory.
  vi.stubEnv("TMPDIR", "/var/tmp");
  onTestFinished(() => void vi.unstubAllEnvs());

  const repository = { location: "sftp:backup@127.0.0.1:/backups", password: "unused", hostKey: "ssh-ed25519 AAAA" };
  expect(await checkSftp(repository, "a key")).toBeNull();
  expect(readFileSync(join(folder, "seen"), "utf8")).toBe("tmpfs\n");
});
