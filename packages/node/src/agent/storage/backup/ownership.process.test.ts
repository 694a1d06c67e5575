/** Two applications that have had one id share a repository, with the real restic. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { describe, expect, it, onTestFinished } from "vitest";
import { asideNotes } from "../drivers/data-notes.ts";
import { asideFolder } from "../drivers/folder-content.ts";
import { folderDriver } from "../drivers/folder.ts";
import { startJob } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

const volume = "story.0.data";
const list = { kind: "list", from: volume } as const;
const of = (application: string, more: object = {}) => ({
  owner: { application, fullName: `${application}/${volume}`, formerNames: [], renamedVolumes: [], ...more },
});

async function setUp() {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-owners-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  makeQuickRepository(join(folder, "repository"), "password");
  const driver = folderDriver(folder);
  const { path } = await driver.attach(volume, 1, "folder");
  const policy = { ...defaultBackupPolicy, keep: { last: 1 } };
  const run = (task: JobTask, changes: Partial<JobOrder>) =>
    startJob({ folder, driver, instance: () => undefined }, task, { policy, ...changes }).outcome;
  async function backUp(rows: string, changes: Partial<JobOrder>): Promise<string> {
    fs.writeFileSync(join(path, "rows"), rows);
    return (await run({ kind: "backup" }, changes)).backup!.id;
  }
  return { path, run, backUp, read: () => fs.readFileSync(join(path, "rows"), "utf8") };
}

describe.skipIf(pathOf("restic") === undefined)("the new holder of an id", { timeout: 120_000 }, () => {
  it("removes only its own backups, and restores another's only by name", async () => {
    const { run, backUp, read } = await setUp();
    const unlabelled = await backUp("of 0.6.0", {});
    const inSet = await backUp("of 0.7.0", { set: { id: "5f3a9c1e", instances: 1, inStep: false, application: "blog" } });
    const ofBlog = await backUp("posts", of("blog"));
    const wiki = of("wiki", { firstBackup: await backUp("pages, before the upgrade", {}) });
    const newest = await backUp("pages", wiki);

    await run({ kind: "verify", upkeep: true }, wiki);
    const { backups, foreign } = await run(list, wiki);
    expect(backups).toMatchObject([{ id: unlabelled, isOwnerUnknown: true }, { id: newest }]);
    expect(foreign).toMatchObject([inSet, ofBlog].map((id) => ({ id, madeFor: "blog" })));
    await run({ kind: "restore", from: volume, backup: ofBlog }, wiki);
    expect(read()).toBe("posts");
  });

  it("has the backups that a deleted volume of its name made before a rename", async () => {
    const { run, backUp } = await setUp();
    const set = { id: "5f3a9c1e", instances: 1, inStep: false, application: "blog" };
    const beforeRename = await backUp("posts", { ...of("blog"), set });
    const other = "news-story.0.data";
    const { backups } = await run(
      { kind: "list", from: other },
      { volume: other, ...of("news", { keptBackups: [beforeRename] }) },
    );
    expect(backups).toMatchObject([{ id: beforeRename, set: { application: "news" } }]);
  });

  it("is told that the repository is on its own disk", async () => {
    const { run } = await setUp();
    expect(await run({ kind: "backup" }, of("wiki"))).toMatchObject({ isRepositoryLocal: true });
  });

  it("does not get the data that was set aside for an earlier holder", async () => {
    const { path, run, read } = await setUp();
    const task = { kind: "reclaim", node: "a1", time: "20261231T054220.000Z" } as const;
    fs.writeFileSync(join(path, "rows"), "posts");
    fs.renameSync(path, asideFolder(path, task.time));
    await asideNotes(path, task.time).add("application", "blog");
    expect((await run(task, of("wiki"))).fault).toContain("of another owner");
    expect((await run(task, { ...of("blog"), tenant: "acme" })).fault).toContain("of another owner");
    expect(await run(task, of("news", { formerNames: ["blog"] }))).toEqual({});
    expect(read()).toBe("posts");
  });
});
