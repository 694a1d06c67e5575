import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { ownUserIds } from "@aether/core/internal/workloads/placement/assignment";
import { textIn } from "@aether/system/internal/read-or-empty";
import { describe, expect, it, onTestFinished } from "vitest";
import { asAccount, handOver } from "./account.ts";
import { tenantIdOf } from "./confinement.ts";
import { makeRunFolder, runPath } from "./launcher.ts";
import { optionalMountLines, requiredMountLines, type Mount } from "./mount-table.ts";
import type { Task } from "./runtime.ts";
import { chooseMountedPaths } from "./stable-paths.ts";
import { disposeTask, taskOf } from "./testing/task.ts";
import { workFolderOf } from "./work-folder.ts";

const canMount = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;
const hasStrace = spawnSync("strace", ["-V"]).status === 0;

function newTask(changes: Partial<Task> = {}): Task {
  const task = taskOf({}, changes);
  onTestFinished(() => disposeTask(task));
  return task;
}

/** Binds a new folder, which holds the file `mark`, to an empty one. Both paths end with `name`. */
function bindOf(task: Task, name: string): Mount & { readonly source: string } {
  const source = join(task.folder, `from${name}`);
  const target = join(task.folder, `to${name}`);
  for (const folder of [source, target]) mkdirSync(folder);
  writeFileSync(join(source, "mark"), name);
  return { source, target, options: ["bind", "ro", "nodev"] };
}

/** Runs the lines in a mount namespace, and then prints the marks that the targets have. */
function readMarks(lines: readonly string[], mounts: readonly Mount[]) {
  const marks = mounts.map(({ target }) => join(target, "mark"));
  return spawnSync("unshare", ["--mount", "sh", "-ec", [...lines, 'cat "$@"'].join("\n"), "sh", ...marks], { encoding: "utf8" });
}

describe.skipIf(!canMount)("a table of mounts", () => {
  it("takes every path as text", () => {
    const task = newTask();
    const names = [" a b ", "\ttab", "\nline", "\\040", "\\", "#", "'\"$(x)", ",rw", "=ü盘😀\u00A0", "\r"];
    const mounts = names.map((name) => bindOf(task, name));
    const lines = requiredMountLines(task, mounts);
    expect(lines.filter((line) => line.includes("/bin/mount"))).toHaveLength(1);
    expect(readMarks(lines, mounts)).toMatchObject({ stdout: names.join(""), stderr: "" });
  });

  it("gives each bind its options", () => {
    const task = newTask();
    const mounts = [bindOf(task, "a"), { ...bindOf(task, "b"), options: ["rbind", "nosuid"] }];
    const { stdout } = readMarks([...requiredMountLines(task, mounts), "cat /proc/self/mountinfo"], mounts);
    expect(stdout).toMatch(/\/toa ro,(?:nosuid,)?nodev/);
    expect(stdout).toMatch(/\/tob rw,nosuid/);
  });

  it("fails for one mount that fails, unless the mounts are optional", () => {
    const task = newTask();
    const sound = bindOf(task, "a");
    const mounts = [{ ...bindOf(task, "b"), source: join(task.folder, "missing") }, sound];
    expect(readMarks(requiredMountLines(task, mounts), [sound]).stdout).toBe("");
    expect(readMarks(optionalMountLines(task, mounts), [sound]).stdout).toBe("a");
  });

  it("leaves no mount point behind if the cover above it has failed", () => {
    const task = newTask();
    const { source, target } = bindOf(task, "a");
    const cover: Mount = { source: { type: "tmpfs" }, target, options: ["nonesuch"] };
    const below = { source, target: join(target, "volume-data"), options: ["rbind", "X-mount.mkdir"] };
    expect(readMarks(requiredMountLines(task, [cover, below]), [below]).status).toBe(32);
    expect(readdirSync(target)).toEqual([]);
    expect(readdirSync(source)).toEqual(["mark"]);
  });

  it("fails if mount has not come to its end", () => {
    const task = newTask();
    const mounts = [bindOf(task, "a"), bindOf(task, "b")];
    const lines = requiredMountLines(task, mounts);
    const table = join(runPath(task), readdirSync(runPath(task))[0] ?? "");
    writeFileSync(table, textIn(table).replace(/\n.*/s, "\n"));
    expect(readMarks(lines, mounts)).toMatchObject({ stdout: "", stderr: "aether: mount has left out mounts\n" });
  });

  it.skipIf(!hasStrace).each([null, "acme"])("starts a process of the tenant %s with seven programs", async (tenant) => {
    const uid = ownUserIds.from + 1;
    const account = { name: null, uid, gid: tenant === null ? uid : tenantIdOf(tenant) };
    const bare = newTask({ tenant, account });
    const resolver = { address: "", nameservers: [], files: { "/etc/hosts": join(bare.folder, "hosts") } };
    const task = { ...bare, resolver, paths: chooseMountedPaths(bare, () => undefined) };
    writeFileSync(join(task.folder, "hosts"), "own hosts\n", { mode: 0o644 });
    mkdirSync(workFolderOf(task));
    await handOver(task, account, makeRunFolder(task));

    const { command, environment } = asAccount(task, { command: ["/bin/cat", "/etc/hosts"], environment: {}, cwd: "/" });
    const trace = join(task.folder, "trace");
    const words = ["strace", "-f", "-z", "-e", "trace=execve", "-o", trace, ...command];
    // The log's streams are pipes, and those of Node are sockets.
    const { stdout } = spawnSync("sh", ["-c", '"$@" 2>&1 | cat', "sh", ...words], { env: environment, encoding: "utf8" });
    const programs = [...textIn(trace).matchAll(/execve\("([^"]+)"/g)].map(([, path = ""]) => basename(path));
    expect(stdout).toBe("own hosts\n");
    expect(programs).toEqual(["unshare", "sh", "mount", "mount", "chown", "setpriv", "sh", "cat"]);
  });
});
