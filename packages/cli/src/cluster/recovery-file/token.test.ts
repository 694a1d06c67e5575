import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writeDurably } from "@aether/system/internal/durable-file";
import { expect, it, onTestFinished } from "vitest";
import { clusterFolder } from "../../base/home/home.ts";
import { findToken } from "./token.ts";

const remote = "https://git.example/backup.git";
const refusal = { hint: expect.stringContaining("AETHER_BACKUP_TOKEN") };
const clusterWith = (reference?: string) => ({ name: "shop", configuration: { backup: { remote, remote_token: reference } } });
const cluster = clusterWith("${secrets:backup/token}");

/** With `backup`, it has a journal with these settings, and a saved token. */
async function openComputer(backup?: { remote: string; remoteToken: boolean }) {
  const home = mkdtempSync(join(tmpdir(), "aether-token-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  if (backup !== undefined) {
    const folder = clusterFolder(home, "shop");
    const journal = { format: 1, name: "shop", state: "ready", formed: true, identity: null, settings: { backup } };
    await writeDurably(folder.journal, JSON.stringify(journal), 0o600);
    await writeDurably(folder.backupToken, "saved\n", 0o600);
  }
  return { home, env: { PRIVATE: "private", AETHER_SECRET_BACKUP_TOKEN: "of another cluster" } };
}

it.each(["${env:PRIVATE}", "${secrets:backup/token}"])("does not resolve the log's %s", async (reference) => {
  await expect(findToken(clusterWith(reference), remote, await openComputer())).rejects.toMatchObject(refusal);
});

it("takes the token that was applied here, unless AETHER_BACKUP_TOKEN gives one", async () => {
  const computer = await openComputer({ remote, remoteToken: true });
  expect(await findToken(cluster, remote, computer)).toBe("saved");
  expect(await findToken(cluster, remote, { ...computer, env: { AETHER_BACKUP_TOKEN: "given" } })).toBe("given");
});

it.each([
  ["before", { remote: "https://earlier.example/backup.git", remoteToken: true }],
  ["after", { remote, remoteToken: false }],
])("withholds the token of an earlier remote, %s the journal has followed the log", async (_when, backup) => {
  await expect(findToken(cluster, remote, await openComputer(backup))).rejects.toMatchObject(refusal);
});

it("needs no token for a folder, or for a remote that has none", async () => {
  const computer = await openComputer();
  expect(await findToken(cluster, "/mnt/backup.git", computer)).toBeNull();
  expect(await findToken(clusterWith(), remote, computer)).toBeNull();
});
