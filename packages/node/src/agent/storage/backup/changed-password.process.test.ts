/** A repository's password that was changed where no member can refuse it, as in Vault. It runs the real restic. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { expect, it, onTestFinished } from "vitest";
import { folderDriver } from "../drivers/folder.ts";
import { startJob } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

const volume = "story.0.data";
const policy = { ...defaultBackupPolicy, keep: { last: 1 } };

function readFiles(folder: string): readonly (readonly string[])[] {
  const files = fs.readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name)).toSorted();
  return paths.map((path) => [path, fs.readFileSync(path, "base64")]);
}

it.skipIf(pathOf("restic") === undefined)(
  "each job fails with a remedy and changes nothing, until the value is back",
  async () => {
    const folder = fs.mkdtempSync(join(tmpdir(), "aether-password-"));
    onTestFinished(() => fs.rmSync(folder, { recursive: true }));
    const repository = join(folder, "repository");
    const driver = folderDriver(folder);
    const file = join((await driver.attach(volume, 1, "folder")).path, "file");
    const run = (task: JobTask, password: string) =>
      startJob({ folder, driver, instance: () => undefined, password }, task, { policy, mayInit: true }).outcome;
    makeQuickRepository(repository, "former");
    fs.writeFileSync(file, "backed up");
    const { backup } = await run({ kind: "backup" }, "former");
    const restore: JobTask = { kind: "restore", from: volume, backup: backup?.id ?? "" };
    fs.writeFileSync(file, "newer");
    const before = readFiles(repository);

    const tasks: JobTask[] = [{ kind: "backup" }, { kind: "verify", upkeep: true }, { kind: "list", from: volume }, restore];
    const fault = expect.stringMatching(/the password does not open the repository; .*put its former value back.*restic key add/);
    // An empty list of backups beside the fault would empty the cluster's catalog.
    for (const task of tasks) expect(await run(task, "changed")).toEqual({ fault });
    expect(readFiles(repository)).toEqual(before);
    expect(fs.readFileSync(file, "utf8")).toBe("newer");

    expect(await run(restore, "former")).toEqual({});
    expect(fs.readFileSync(file, "utf8")).toBe("backed up");
  },
);
