/** A process writes the paths that it is given into its volume, as MariaDB does, and must find its data by them ever after. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { ProcessPaths } from "@aether/core/internal/storage/volume/order";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { NodeWork } from "../agent/node-work.ts";
import { TaskStore } from "../agent/workloads/resources/task-store.ts";
import { accountFor } from "../agent/workloads/runtime/account.ts";
import { Launcher } from "../agent/workloads/runtime/launcher.ts";
import { ProcessRuntime } from "../agent/workloads/runtime/process.ts";
import type { Task } from "../agent/workloads/runtime/runtime.ts";
import { assignmentOf } from "../agent/workloads/runtime/testing/task.ts";
import { newRecord } from "../agent/workloads/tasks/record.ts";
import { agentFolder, endWorkIn } from "../cluster/configuration/agent-folder.ts";
import { openWork, order } from "./testing/open-work.ts";

/** Each start adds a line to a log, which it finds by the two paths that the first start has recorded. Then it prints the log's length. */
const script = `[ -e data/index ] || printf '%s\\n' "\${volumes:data}/log" "\${instance:folder}/data/log" >data/index
  { read -r byVolume; read -r byFolder; } <data/index
  echo start >>"$byVolume" && wc -l <"$byFolder" && exec sleep 600`;

const template: Partial<Template> = {
  command: ["sh", "-c", script],
  references: true,
  volumes: [{ name: "data", path: "data", sizeBytes: 2 ** 20, driver: "folder" }],
  restart: { when: "never", attempts: null, delayMs: 0, delayMaxMs: 0 },
};
const asUser = { user: "nobody" };

class TestNode {
  /** Only root can pass it, as with a home folder. */
  readonly #home = mkdtempSync(join(tmpdir(), "aether paths-"));
  readonly dataDir = join(this.#home, "data");
  readonly volumeFolder = join(this.dataDir, "volumes", "web.0.data");
  /** What the cluster has recorded. */
  processPaths: ProcessPaths | null = null;
  tenant: string | null = null;
  #work: NodeWork | undefined;
  #placements: Record<string, unknown> = {};
  #newest = "";

  constructor() {
    mkdirSync(this.dataDir);
    onTestFinished(async () => {
      await this.#work?.close();
      await endWorkIn(this.dataDir, "kill");
      rmSync(this.#home, { recursive: true });
    });
  }

  async restartAgent(): Promise<void> {
    await this.#work?.close();
    this.#work = await openWork(this.dataDir);
  }

  /** Stops the placement before, and resolves with the new one's output. */
  async place(index: number, changes: Partial<Template> = {}): Promise<string> {
    if (this.#work === undefined) await this.restartAgent();
    for (const key of Object.keys(this.#placements)) this.#placements[key] = { wanted: "ended" };
    this.#newest = `web.0.p${index}`;
    this.#placements[`placement/${this.#newest}`] = assignmentOf({ ...template, ...changes }, { index, tenant: this.tenant });
    this.#obey();
    const output = (): string => textIn(this.#work?.logFile(this.#newest) ?? "");
    await vi.waitFor(() => expect(output(), JSON.stringify(this.#report())).toMatch(/\n/), { timeout: 30_000, interval: 20 });
    return output().trim();
  }

  /** Leaves a prepared task as release 0.6.0 has stored it. */
  async placeByEarlierRelease(changes: Partial<Template>): Promise<string> {
    const store = new TaskStore(agentFolder(this.dataDir));
    const assignment = assignmentOf({ ...template, ...changes });
    const account = await accountFor(assignment);
    const volumes = { data: { type: "folder", path: this.volumeFolder } } as const;
    const own = { ...store.placeOf("web.0.p1"), host: "127.0.0.1", ports: {}, artifacts: {}, volumes };
    const task: Task = { ...assignment, ...own, ...(account ? { account } : { isOpen: true }) };
    mkdirSync(this.volumeFolder, { recursive: true });
    await store.save({ ...newRecord(task.id, { run: 1 }), task, stage: "idle" });
    await new ProcessRuntime(new Launcher(this.dataDir)).prepare(task);
    return this.place(1, changes);
  }

  async forgetEarlierPlacements(): Promise<void> {
    const earlier = Object.keys(this.#placements).filter((key) => key !== `placement/${this.#newest}`);
    for (const key of earlier) delete this.#placements[key];
    this.#obey();
    const isKept = (key: string): boolean => existsSync(join(this.dataDir, key.replace("placement", "tasks")));
    await vi.waitFor(() => expect(earlier.filter(isKept)).toEqual([]), { timeout: 30_000 });
  }

  /** Copies the volume, and what this node has reported of it, to a node with another data folder. */
  async moveTo(target: TestNode): Promise<void> {
    const reported = await vi.waitUntil(() => this.#report()?.paths?.[0], { timeout: 30_000 });
    target.processPaths = reported;
    await this.#work?.close();
    await endWorkIn(this.dataDir, "kill");
    mkdirSync(join(target.dataDir, "volumes"));
    execFileSync("mv", [this.volumeFolder, target.volumeFolder]);
  }

  /** The log, as the running process sees it through its own mounts. */
  logOfProcess(): string {
    const { pid } = new Launcher(this.dataDir).locate({ id: this.#newest, folder: join(this.dataDir, "tasks", this.#newest) });
    return textIn(`/proc/${pid}/root${textIn(join(this.volumeFolder, "index")).split("\n")[0]}`);
  }

  async exec(line: string): Promise<string> {
    const execution = await this.#work?.exec(this.#newest, { command: ["sh", "-c", line] });
    return text(execution!.stdout);
  }

  #report() {
    return this.#work?.observe().states[`placement/${this.#newest}`] as { readonly paths?: readonly ProcessPaths[] } | undefined;
  }

  #obey(): void {
    const volume = { wanted: "kept", index: 1, driver: "folder", sizeBytes: 2 ** 20, processPaths: this.processPaths };
    order(this.#work!, { ...this.#placements, "volume/web.0.data": volume });
  }
}

const canMount = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;

describe.skipIf(!canMount)(`the paths of a process${canMount ? "" : " (skipped: it needs root and mount namespaces)"}`, () => {
  it.each([
    ["another user", asUser],
    ["root", {}],
  ])("of %s outlast updates, a restart of the agent and a move", async (_who, changes) => {
    const node = new TestNode();
    expect(await node.place(1, changes)).toBe("1");
    expect(await node.place(2, changes)).toBe("2");
    await node.restartAgent();
    expect(await node.place(3, changes)).toBe("3");
    const target = new TestNode();
    await node.moveTo(target);
    expect(await target.place(4, changes)).toBe("4");
    expect(await target.exec('wc -l <"$AETHER_VOLUME_DATA/log"')).toBe("4\n");
    // An empty folder there would pass for the volume's data.
    expect(existsSync(node.volumeFolder)).toBe(false);
  });

  it("of a tenant outlast an update", async () => {
    const node = new TestNode();
    node.tenant = "shop";
    expect([await node.place(1), await node.place(2)]).toEqual(["1", "2"]);
  });

  it("outlast a change of the user", async () => {
    const node = new TestNode();
    expect([await node.place(1), await node.place(2, asUser), await node.place(3)]).toEqual(["1", "2", "3"]);
  });

  it("outlast a move and a change of the user", async () => {
    const node = new TestNode();
    expect(await node.place(1)).toBe("1");
    const target = new TestNode();
    await node.moveTo(target);
    expect(await target.place(2, asUser)).toBe("2");
  });

  it("that an earlier release has started are kept, also on another node", async () => {
    const node = new TestNode();
    expect(await node.placeByEarlierRelease(asUser)).toBe("1");
    expect(textIn(join(node.volumeFolder, "index"))).toMatch(/aether-[0-9a-f]{16}\/volume-data/);
    expect(await node.place(2, asUser)).toBe("2");
    await node.forgetEarlierPlacements();
    expect(node.logOfProcess()).toBe("start\nstart\n");
    const target = new TestNode();
    await node.moveTo(target);
    expect(await target.place(3, asUser)).toBe("3");
  });

  it("are not taken from a report that names another folder of the node", async () => {
    const node = new TestNode();
    node.processPaths = { path: "/usr/bin", folder: "/etc" };
    expect(await node.place(1, asUser)).toBe("1");
    expect(await node.exec('echo "$AETHER_VOLUME_DATA" "$HOME"')).toBe(
      "/run/aether-instance/volume-data /run/aether-instance/work\n",
    );
  });
});

it("the paths of a process outlast an update under an agent that is not root", async () => {
  const getuid = vi.spyOn(process as { getuid(): number }, "getuid").mockReturnValue(54_321);
  onTestFinished(() => getuid.mockRestore());
  const node = new TestNode();
  expect([await node.place(1), await node.place(2)]).toEqual(["1", "2"]);
});
