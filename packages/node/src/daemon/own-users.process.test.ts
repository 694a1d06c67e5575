/** Processes with the user ids that the cluster gives, on a node whose agent is root. No account is made on this machine. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { ownUserIds } from "@aether/core/internal/workloads/placement/assignment";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { NodeWork } from "../agent/node-work.ts";
import { execInVolume } from "../agent/storage/volumes/exec.ts";
import { emptyView } from "../agent/link/view.ts";
import { Launcher } from "../agent/workloads/runtime/launcher.ts";
import { Runtimes } from "../agent/workloads/runtime/list.ts";
import { assignmentOf } from "../agent/workloads/runtime/testing/task.ts";
import { endWorkIn } from "../cluster/configuration/agent-folder.ts";
import { openWork, order } from "./testing/open-work.ts";

const shop = ownUserIds.from + 1;
const blog = ownUserIds.from + 2;
const data = { name: "data", path: "data", sizeBytes: 2 ** 20, driver: "folder" } as const;
const sh = (cwd: string, script: string): string => execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" });

class TestNode {
  readonly dataDir = mkdtempSync(join(tmpdir(), "aether-users-"));
  readonly #things: Record<string, unknown> = {};
  readonly #newest = new Map<string, string>();
  #work: NodeWork | undefined;
  #index = 0;

  constructor() {
    onTestFinished(async () => {
      await this.#work?.close();
      await endWorkIn(this.dataDir, "kill");
      rmSync(this.dataDir, { recursive: true });
    });
  }

  volumeOf = (workload: string): string => join(this.dataDir, "volumes", `${workload}.0.data`);

  /** Replaces the workload's placement. Resolves with its log when the script has run, and the process then stays. */
  async place(workload: string, userId: number | undefined, script: string, changes: Partial<Template> = {}): Promise<string> {
    this.#work ??= await openWork(this.dataDir);
    const index = ++this.#index;
    const id = `${workload}.0.p${index}`;
    if (this.#newest.has(workload)) this.#things[`placement/${this.#newest.get(workload)}`] = { wanted: "ended" };
    this.#newest.set(workload, id);
    const template = { command: ["sh", "-c", `${script}\necho up; exec sleep 600`], volumes: [data], ...changes };
    this.#things[`placement/${id}`] = assignmentOf(template, { workload, index, ...(userId !== undefined && { userId }) });
    this.#things[`volume/${workload}.0.data`] = { wanted: "kept", index: 1, driver: "folder", sizeBytes: 2 ** 20 };
    order(this.#work, { ...this.#things });
    const output = (): string => textIn(this.#work?.logFile(id) ?? "");
    const report = (): string => JSON.stringify(this.#work?.observe().states[`placement/${id}`]);
    await vi.waitFor(() => expect(output(), report()).toMatch(/up\n$/), { timeout: 60_000, interval: 50 });
    return output().replace(/up\n$/, "");
  }

  async restartAgent(): Promise<void> {
    await this.#work?.close();
    this.#work = await openWork(this.dataDir);
    order(this.#work, { ...this.#things });
  }

  pidOf(workload: string): number | undefined {
    const id = this.#newest.get(workload) ?? "";
    return new Launcher(this.dataDir).locate({ id, folder: join(this.dataDir, "tasks", id) }).pid;
  }

  async exec(workload: string, script: string): Promise<string> {
    const execution = await this.#work?.exec(this.#newest.get(workload) ?? "", { command: ["sh", "-c", script] });
    return text(execution!.stdout);
  }

  async execAtRest(workload: string, script: string): Promise<string> {
    const view = () => ({ ...emptyView, things: this.#things });
    const sources = { runtimes: new Runtimes(this.dataDir), view, node: "box", dataDir: this.dataDir };
    const access = { id: `${workload}.0.data`, writes: true, kind: "process" } as const;
    return text((await execInVolume(sources, access, ["sh", "-c", script])).stdout);
  }
}

const canSwitch = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;

describe.skipIf(!canSwitch)("a process with a user of its own", () => {
  beforeEach(() => {
    vi.stubEnv("AETHER_WORKLOAD_USER", "nobody");
    return () => vi.unstubAllEnvs();
  });

  it("reaches nothing of another application's, and a process of its own application does", async () => {
    const node = new TestNode();
    const environment = { PASSWORD: "of-shop" };
    await node.place("web", shop, "echo of-shop | tee file data/file /tmp/of-shop", { environment });
    await node.place("api", shop, ":");
    await node.place("pages", blog, ":");
    const pid = node.pidOf("web");
    const throughProcess = ["environ", "cwd/file", "root$AETHER_VOLUME_DATA/file", "root/tmp/of-shop"].map(
      (path) => `/proc/${pid}/${path}`,
    );
    const onNode = ["/tmp/of-shop", `${node.volumeOf("web")}/file`, `${node.dataDir}/tasks/*/output.log`];
    const look = `grep -ls of-shop ${[...throughProcess, ...onNode].join(" ")} | wc -l
      kill -0 ${pid} && echo signals; ls -d /proc/${pid}/cmdline`;
    expect(await node.exec("pages", look)).toBe("0\n");
    expect(await node.exec("api", look)).toBe(`4\nsignals\n/proc/${pid}/cmdline\n`);
  });

  it("has a name and a home, also in exec, and again after the node has replaced its /etc/passwd", async () => {
    const node = new TestNode();
    const lookUp = 'id -u; id -un; id -gn; id -u "$USER"; [ "$(getent passwd "$(id -u)" | cut -d: -f6)" = "$HOME" ] && touch ~/x';
    const expected = `${shop}\nnobody\nnobody\n${shop}\n`;
    expect([await node.place("web", shop, lookUp), await node.exec("web", lookUp)]).toEqual([expected, expected]);
    // This is what Linux does when useradd renames the file. The machine's own file stays, so only a new agent looks.
    const pid = node.pidOf("web");
    execFileSync("nsenter", [`--mount=/proc/${pid}/ns/mnt`, "umount", "-n", "/etc/passwd"]);
    await node.restartAgent();
    await expect.poll(() => textIn(`/proc/${pid}/root/etc/passwd`)).toContain(`nobody:x:${shop}:`);
  });

  it("gets the volume of the shared user, and of the application that it was copied from", async () => {
    const node = new TestNode();
    const append = "umask 077; mkdir -p data/deep; id -u >>data/deep/users; cat data/deep/users";
    await node.place("db", undefined, append);
    await node.place("db", shop, append);
    expect(await node.place("db", blog, append)).toBe(`65534\n${shop}\n${blog}\n`);
    expect(await node.execAtRest("db", "id -u; wc -l <deep/users")).toBe(`${blog}\n3\n`);
  });

  it("gets such files in a volume that is open to all, and leaves those of other users", async () => {
    const node = new TestNode();
    const volumes = [{ ...data, mode: 0o777, ofApplication: { id: "web.0.data" } }];
    await node.place("web", undefined, "touch data/old", { volumes });
    // An agent that was killed has handed over only a part.
    sh(node.volumeOf("web"), `touch done copied other; chown ${shop}:${shop} done; chown ${blog}:70 copied; chown 70:70 other`);
    const owners = await node.place("web", shop, "cd data; stat -c '%n %u:%g' . *", { volumes });
    expect(owners).toBe(`. 0:0\ncopied ${shop}:70\ndone ${shop}:${shop}\nold ${shop}:${shop}\nother 70:70\n`);
  });

  it("stays the shared user if a share is mounted in its volume", async () => {
    const node = new TestNode();
    await node.place("web", undefined, "mkdir data/share");
    sh(node.volumeOf("web"), "mount -t tmpfs -o uid=65534,mode=700 share share");
    try {
      const log = await node.place("web", shop, "touch data/share/file data/file && id -u");
      expect(log).toMatch(/it gets no user of its own: .*share is a mount point.*\n65534\n$/);
    } finally {
      sh(node.volumeOf("web"), "umount -l share");
    }
  });

  it("is not used where the operator has named one user for all", async () => {
    vi.stubEnv("AETHER_WORKLOAD_USER", "54321");
    expect(await new TestNode().place("web", shop, "id -u")).toBe("54321\n");
  });
});
