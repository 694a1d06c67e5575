import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { canRunSshd, makeSshKey, startSshd } from "../../agent/storage/backup/testing/servers.ts";
import { checkSftp } from "./sftp-check.ts";

it.skipIf(!canRunSshd())("a wrong key, server or folder is named, and a right one gets only its folder", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-sftp-check-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const host = makeSshKey(join(folder, "host"));
  const user = makeSshKey(join(folder, "user"));
  const stranger = makeSshKey(join(folder, "stranger"));
  const server = await startSshd(folder);
  onTestFinished(() => server.stop());
  const at = (path: string, hostKey = host.known) => ({
    location: `sftp://root@127.0.0.1:${server.port}/${join(folder, path)}`,
    password: "unused",
    hostKey,
  });

  expect(await checkSftp(at("new/backups"), user.secret)).toBeNull();
  expect(readdirSync(join(folder, "new"), { recursive: true })).toEqual(["backups"]);

  expect(await checkSftp(at("new/backups"), stranger.secret)).toMatch(/^the server refuses the user or `ssh_key`/);
  expect(await checkSftp(at("new/backups", stranger.known), user.secret)).toMatch(/^the server's key is not `host_key`/);
  writeFileSync(join(folder, "file"), "");
  expect(await checkSftp(at("file"), user.secret)).toMatch(/is not a directory/);
  server.stop();
  expect(await checkSftp(at("new/backups"), user.secret)).toMatch(/Connection refused/);
});
