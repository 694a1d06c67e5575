import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { expect, it, onTestFinished } from "vitest";
import type { Job } from "./job.ts";
import { noteLocalRepository } from "./local-repository.ts";
import { orderOf } from "./testing/backup-story.ts";

const ofLevel8 = { owner: { application: "blog", formerNames: [], renamedVolumes: [] } };
/** Every Linux has this other file system. */
const elsewhere = "/proc";

async function isLocal(location: string, agentFolder: string, volumesFolder: string, terms: object = ofLevel8) {
  const policy = { ...defaultBackupPolicy, repository: { location } };
  const job = {
    order: orderOf({ kind: "backup" }, { policy, ...terms }),
    outcome: { backup: {} },
    place: () => Promise.resolve(join(volumesFolder, "db.0.data")),
  } as Job;
  await noteLocalRepository(job, agentFolder);
  return job.outcome.isRepositoryLocal;
}

it("a folder on the disk of the volume or of the agent is local", async () => {
  expect(await isLocal(tmpdir(), elsewhere, tmpdir())).toBe(true);
  expect(await isLocal(tmpdir(), tmpdir(), elsewhere)).toBe(true);
});

it("a folder on another file system is not, also behind a link, and neither is a server", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-local-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync(elsewhere, join(folder, "link"));
  for (const location of [elsewhere, join(folder, "link"), "s3:https://s3.example.com/backups"])
    expect(await isLocal(location, folder, folder)).toBeUndefined();
});

it("a cluster below level 8 is not told", async () => {
  expect(await isLocal(tmpdir(), tmpdir(), tmpdir(), {})).toBeUndefined();
});
