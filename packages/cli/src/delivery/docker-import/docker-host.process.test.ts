/** From a real Docker host into a node's volume, by the archive and the script that `aether import data` uses. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { toStreamOrder } from "@aether/core/internal/workloads/exec/order";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { emptyView } from "@aether/node/internal/agent/link/view";
import { folderDriver, volumeFolder } from "@aether/node/internal/agent/storage/drivers/folder";
import { execInVolume } from "@aether/node/internal/agent/storage/volumes/exec";
import { hasSmallEngines, startSmallEngines, type SmallEngines } from "@aether/node/internal/testing/small-engines";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DockerHost, projectLabel, serviceLabel } from "./docker-host.ts";
import { pairVolumes } from "./pairs.ts";

const sh = (cwd: string, script: string): string => execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" }).trim();

describe.skipIf(!hasSmallEngines())("a stopped project", { timeout: 120_000 }, () => {
  let folder: string;
  let engines: SmallEngines;
  const archives = new Map<string, Buffer>();
  const listing = (id: string) => sh(volumeFolder(folder, id), "find . -printf '%p %U:%G %m\\n' | sort").split("\n");

  async function upload(id: string, archive: Buffer | undefined, replaces = false): Promise<number> {
    mkdirSync(volumeFolder(folder, id), { recursive: true });
    const things = { [`volume/${id}`]: { wanted: "kept", driver: "folder", index: 1, sizeBytes: 0 } };
    const node = {
      node: "a1",
      dataDir: folder,
      view: () => ({ ...emptyView, things }),
      runtimes: { driver: async () => folderDriver(folder) },
    };
    const wholeVolume = { name: "data", replaces };
    const { command } = toStreamOrder(
      { t: "upload", placement: "db.0", path: ".", name: "data", atRest: true, wholeVolume },
      "0",
    );
    const run = await execInVolume(node, { id, writes: true, kind: "container", setsOwners: true }, command);
    run.stdin.on("error", () => undefined).end(archive);
    const [code] = await Promise.all([run.exited, text(run.stdout), text(run.stderr)]);
    return code;
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-import-"));
    engines = await startSmallEngines(folder);
    sh(
      folder,
      "mkdir 'con,fig'; echo a >'con,fig/a'; chmod 700 'con,fig'; echo b >b.ini; chmod 600 b.ini; tar -cf image.tar b.ini",
    );
    engines.run("docker", "import", join(folder, "image.tar"), "image");
    const labels = [`--label=${projectLabel}=shop`, `--label=${serviceLabel}=my_db`];
    const mounts = ["--volume=/data", `--volume=${folder}/con,fig:/data/config`, `--volume=${folder}/b.ini:/etc/b.ini`];
    engines.run("docker", "create", ...labels, ...mounts, "image", "none");
    const data = engines.run("docker", "volume", "ls", "--format={{.Mountpoint}}");
    sh(data, "mkdir base; echo rows >base/1; ln -s /etc link; chown -hR 999:998 .; chmod 2750 base; chmod 700 .");

    const host = new DockerHost(engines.env, undefined);
    const paths = { data: "/data", config: "/data/config", file: "", added: "/new" };
    const volumes = Object.entries(paths).map(([name, path]) => ({ name, path, sizeBytes: 1, driver: "folder" as const }));
    const volumeMounts = [{ volume: "file", subpath: "b.ini", path: "/etc/b.ini", fileMode: 0o644, readOnly: false }];
    const template = templateOf({ kind: "container", volumes, container: { volumeMounts } });
    for (const { id, source } of pairVolumes([{ name: "my-db", workload: "db", template }], await host.listContainers()))
      if (source !== undefined) archives.set(id, await buffer(host.archive(source.image, source.mount, source.file)));
  }, 120_000);

  afterAll(async () => {
    await engines.close();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });

  it("arrives with its owners and modes, and leaves the Docker host as it was", async () => {
    expect([...archives.keys()]).toEqual(["db.0.data", "db.0.config", "db.0.file"]);
    for (const [id, archive] of archives) expect(await upload(id, archive)).toBe(0);
    expect(listing("db.0.data")).toEqual([". 999:998 700", "./base 999:998 2750", "./base/1 999:998 644", "./link 999:998 777"]);
    expect(listing("db.0.config")).toEqual([". 0:0 700", "./a 0:0 644"]);
    expect(listing("db.0.file")).toEqual([". 0:0 755", "./b.ini 0:0 600"]);
    for (const list of ["ps -aq", "volume ls -q"]) expect(engines.run("sh", "-c", `docker ${list} | wc -l`)).toBe("1");
  });

  it("replaces data only when told, and only by a complete archive", async () => {
    const id = "db.0.other";
    await upload(id, archives.get("db.0.config"));
    const before = listing(id);
    expect(await upload(id, archives.get("db.0.data"))).toBe(4);
    expect(await upload(id, archives.get("db.0.data")?.subarray(0, 1_024), true)).toBe(1);
    expect(listing(id)).toEqual(before);
    expect(await upload(id, archives.get("db.0.data"), true)).toBe(0);
    expect(listing(id)).toEqual(listing("db.0.data"));
  });
});
