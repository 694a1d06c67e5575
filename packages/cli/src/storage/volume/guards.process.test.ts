/** A volume on a host that an operator and a program have arranged too, by the real commands. The tests build on each other. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { canMount, mountShare } from "@aether/node/internal/testing/bind-mount";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 60_000, interval: 500 };
const workload = `name = "web"
command = "sleep 600"
cpu = 0.01
memory = "32MiB"
[[volumes]]
name = "data"
path = "site/uploads"
size = "1MiB"
`;

describe.skipIf(!canMount)("a volume on a host", { timeout: 180_000 }, () => {
  const operator = new Operator("guards", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  const box = { AETHER_HOME: join(operator.folder, "box") };
  const folder = join(box.AETHER_HOME, "agent/volumes/web.0.data");
  const file = join(operator.folder, "web.toml");

  async function aether(line: string, code: number = exit.done, env: Record<string, string> = {}): Promise<string> {
    const { stdout, stderr, ...ended } = await operator.begin(line.split(" "), env).ended;
    expect(ended.code, `${line}\n${stdout}${stderr}`).toBe(code);
    return stdout + stderr;
  }

  async function joinBox(): Promise<void> {
    const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>("agent", "token", "create");
    await aether(`agent join ${addresses.join()} --token ${token} --name box`, exit.done, box);
  }

  beforeAll(async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    await joinBox();
    writeFileSync(file, workload);
    await aether(`run ${file}`);
  }, 200_000);
  afterAll(async () => {
    await operator.begin(["agent", "leave", "--force"], box).ended;
    await operator.dispose();
  }, 120_000);

  it("gets what is copied into a folder above it", async () => {
    mkdirSync(join(operator.folder, "site/uploads"), { recursive: true });
    writeFileSync(join(operator.folder, "site/uploads/photo"), "old");
    await aether(`workload cp ${join(operator.folder, "site")} web:`);
    expect(readFileSync(join(folder, "photo"), "utf8")).toBe("old");
  });

  it("shows what takes its room, and gives up a folder, while its workload is stopped", async () => {
    await aether("workload stop web");
    mkdirSync(join(folder, "tmp"));
    writeFileSync(join(folder, "tmp/large"), Buffer.alloc(2 ** 20));
    expect(await aether("workload browse web:site/uploads")).toMatch(/1 MiB +tmp\n.* photo\n/);
    await aether("workload browse web:site/uploads/tmp --delete", exit.rejected);
    expect(await aether("workload browse web:site/uploads/. --delete --yes", exit.usage)).toContain("the whole volume");
    await aether("workload browse web:site/uploads/tmp --delete --yes");
    expect(readdirSync(folder)).toEqual(["photo"]);
    await aether("workload start web");
  });

  it("starts empty after its removal while the host was away, and the old data can be brought back", async () => {
    await aether("agent leave --force --timeout 30s", exit.done, box);
    await aether("workload remove web --purge --volumes --yes");
    await joinBox();
    await aether(`run ${file}`);
    expect(await aether("exec web -- ls site/uploads/")).toBe("");
    await expect.poll(() => aether("volume show web.0.data"), patiently).toContain("set aside on box");
    const [wayBack = ""] = /volume restore web.0.data --aside \S+/.exec(await aether("volume show web.0.data")) ?? [];
    await aether(`${wayBack} --yes`);
    expect(readFileSync(join(folder, "photo"), "utf8")).toBe("old");
  });

  it("is neither restored nor deleted with a share in it, and the commands name the mount", async () => {
    await aether("volume snapshot create web.0.data --name one");
    const { readFilm, unmount } = mountShare(join(folder, "media"));
    const cause = "web.0.data/media is a mount point";
    expect(await aether("volume restore web.0.data --snapshot one --yes", exit.failed)).toContain(cause);
    expect(await aether("workload remove web --purge --volumes --yes", exit.failed)).toContain(cause);
    expect(await aether("volume show web.0.data")).toContain(cause);
    expect(readFilm()).toBe("precious");
    unmount();
    const listVolumes = async () => (await operator.json<{ volumes: VolumeShown[] }>("volume", "list")).volumes;
    await expect.poll(listVolumes, patiently).toEqual([]);
  });

  it("keeps a local cluster from being destroyed with a share in its folder", async () => {
    const { readFilm } = mountShare(join(operator.clusterFolder, "shared/aether-volumes/web.0.data/media"));
    expect(await aether("cluster destroy --yes", exit.rejected)).toContain("web.0.data/media is a mount point");
    expect(readFilm()).toBe("precious");
  });
});
