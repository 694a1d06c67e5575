/** What a container finds in its volumes. The images are those of real engines. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { hasSmallEngines, startSmallEngines, type SmallEngines } from "../../../../../testing/small-engines.ts";
import type { Task } from "../../runtime.ts";
import { dataDirOf, noInputs, taskOf } from "../../testing/task.ts";
import { listBinds } from "../binds.ts";
import { taskOptions } from "../podman.ts";
import { withFilledVolumes } from "./fill.ts";
import type { Image } from "./image-files.ts";
import { holdsOnlyImageFiles } from "../../../../storage/volumes/image-files.ts";

type Entry = Template["volumes"][number];

const folder = mkdtempSync(join(tmpdir(), "aether-fill-"));
afterAll(() => rmSync(folder, { recursive: true, maxRetries: 5 }));
const sh = (cwd: string, script: string): string => execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" }).trim();
const newVolume = (): string => sh(mkdtempSync(join(folder, "volume-")), "chmod 755 .; pwd");
const contentOf = (volume: string): string => sh(volume, "grep -r . --exclude=.aether-seed . | sort");

function userOf(volume: string, entry: Partial<Entry>, template: Partial<Template> = {}, artifacts = {}): Task {
  const volumes = [{ name: "data", path: "/data", sizeBytes: 1, driver: "folder", ...entry } as const];
  const task = taskOf(
    { kind: "container", volumes, ...template },
    { volumes: { [entry.name ?? "data"]: { type: "folder", path: volume } }, artifacts },
  );
  onTestFinished(() => rmSync(dataDirOf(task), { recursive: true }));
  return task;
}

/** Resolves with whether the engine was asked to give the volume to the container's user. */
async function start(task: Task, image: Image = { engine: "podman", id: "unused" }): Promise<boolean> {
  let isGiven = false;
  await withFilledVolumes(
    task,
    image,
    async (filled) => void (isGiven = listBinds(filled, noInputs).some((bind) => bind.isGiven)),
  );
  return isGiven;
}

function seeded(volume: string, files: Readonly<Record<string, string>>): Task {
  const source = mkdtempSync(join(folder, "seed-"));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(source, name)), { recursive: true });
    writeFileSync(join(source, name), text);
  }
  sh(source, `tar -cf ${source}.tar *`);
  return userOf(volume, { seed: { digest: source, name: "config.folder.tar" } }, {}, { [source]: `${source}.tar` });
}

describe("a seed", () => {
  it("fills an empty volume once, and later edits reach only what the container has left alone", async () => {
    const volume = newVolume();
    const first = seeded(volume, { edited: "1", both: "1", gone: "1", "sub/written": "1", deleted: "1", kept: "1" });
    expect(await Promise.all([start(first), start(first)])).toEqual([true, false]);
    sh(volume, "echo own | tee both sub/written kept new; rm deleted");
    const second = seeded(volume, { edited: "2", both: "2", "sub/written": "1", deleted: "1", "new/x": "2", "more/added": "2" });
    expect(await start(second)).toBe(false);
    expect(contentOf(volume).split("\n")).toEqual([
      "./both:own",
      "./edited:2",
      "./kept:own",
      "./more/added:2",
      "./new:own",
      "./sub/written:own",
    ]);
    expect(sh(second.folder, "cat output.log")).toContain('"both" was changed in the volume data');
  });

  it("leaves a volume with data as it is", async () => {
    const volume = newVolume();
    sh(volume, "echo own >rows");
    expect(await start(seeded(volume, { config: "1" }))).toBe(false);
    expect(sh(volume, "ls -A")).toBe("rows");
  });

  it("is begun again after a crash before its commit, and completed after one behind it", async () => {
    const before = newVolume();
    const behind = newVolume();
    sh(before, "mkdir .aether-draft; echo half >.aether-draft/a");
    sh(behind, "mkdir .aether-filled; echo 1 | tee a .aether-filled/b");
    for (const volume of [before, behind]) {
      await start(seeded(volume, { a: "1", b: "1" }));
      expect(contentOf(volume)).toBe("./a:1\n./b:1");
    }
  });

  it("writes through no link, and a part that is one is not mounted", async () => {
    const volume = newVolume();
    const outside = newVolume();
    await start(seeded(volume, { "sub/a": "1" }));
    sh(volume, `rm -r sub; ln -s ${outside} sub`);
    await start(seeded(volume, { "sub/a": "1", "sub/b": "2" }));
    for (const subpath of ["sub", "sub/inner"]) {
      const container = { volumeMounts: [{ volume: "data", subpath, path: "/part", readOnly: false }] };
      await expect(start(userOf(volume, {}, { container }))).rejects.toThrow("is no plain file or folder");
    }
    expect(sh(outside, "ls -A")).toBe("");
  });
});

it.skipIf(process.getuid?.() !== 0)(
  "an engine gets the part that the agent has opened, although a link replaces it",
  async () => {
    const volume = newVolume();
    const outside = newVolume();
    sh(volume, `mkdir sub; echo own | tee sub/file >file; echo outside >${outside}/file`);
    const volumeMounts = ["sub", "file"].map((subpath) => ({ volume: "data", subpath, path: `/${subpath}`, readOnly: false }));
    const task = userOf(volume, { path: "" }, { container: { volumeMounts } });
    let seen = "";
    await withFilledVolumes(task, { engine: "podman", id: "unused" }, async (filled) => {
      sh(volume, `mv sub sub.old; ln -s ${outside} sub; mv file file.old; ln -s ${outside}/file file`);
      const [sub, file] = listBinds(filled, noInputs).map(({ source }) => source);
      seen = sh(volume, `cat ${sub}/file ${file}`);
    });
    expect(seen).toBe("own\nown");
    expect(sh("/", "cat /proc/self/mountinfo")).not.toContain(task.folder);
  },
);

it("no container starts on a volume whose import was interrupted", async () => {
  const volume = newVolume();
  sh(volume, "mkdir .aether-replacing");
  await expect(start(userOf(volume, {}))).rejects.toThrow("aether import data APPLICATION --replace");
});

describe.skipIf(!hasSmallEngines() || !existsSync("/bin/busybox"))("with real engines", { timeout: 120_000 }, () => {
  let engines: SmallEngines;
  const imageOf = (engine: Image["engine"]): Image => ({
    engine,
    id: engines.run(engine, "images", "-q", "--no-trunc").slice(7),
  });

  beforeAll(async () => {
    engines = await startSmallEngines(folder);
    for (const [name, value] of Object.entries(engines.env)) vi.stubEnv(name, value);
    const files = "mkdir -p bin data/sub prepared plain; cp /bin/busybox bin/sh; echo page >data/sub/index; ln -s /data link";
    sh(newVolume(), `${files}; chown -R 33:34 data prepared; chmod 750 data; tar -cf ../image.tar .`);
    for (const engine of ["podman", "docker"]) engines.run(engine, "import", "-c", "VOLUME /data", join(folder, "image.tar"));
  }, 120_000);

  afterAll(async () => {
    vi.unstubAllEnvs();
    await engines.close();
  });

  it.each(["podman", "docker"] as const)("%s: an empty volume gets the image's files, owner and mode", async (engine) => {
    const filled = async (path: string, volume = newVolume()) => [
      await start(userOf(volume, { path, fill: "image" }), imageOf(engine)),
      sh(volume, "find . -printf '%p %U:%G %m\\n' | sort").split("\n"),
    ];
    for (const path of ["/data", "/link"])
      expect(await filled(path)).toEqual([false, [". 33:34 750", "./sub 33:34 755", "./sub/index 33:34 644"]]);
    const prepared = newVolume();
    expect(await filled("/prepared", prepared)).toEqual([false, [". 33:34 755"]]);
    // A second user whose image has no such folder leaves it to the first.
    expect(await filled("/none", prepared)).toEqual([false, [". 33:34 755"]]);
    for (const path of ["/plain", "/none", "/bin/sh"]) expect(await filled(path)).toEqual([true, [". 0:0 755"]]);
    expect(engines.run(engine, "ps", "--all", "--quiet") + engines.run(engine, "volume", "ls", "--quiet")).toBe("");
  });

  it("the volume of an image's VOLUME counts as empty from its fill until a container writes", async () => {
    const volume = newVolume();
    await start(userOf(volume, { name: "image-data", fill: "image" }), imageOf("podman"));
    expect([contentOf(volume), await holdsOnlyImageFiles(volume)]).toEqual(["./sub/index:page", true]);
    sh(volume, "echo own >sub/new");
    expect(await holdsOnlyImageFiles(volume)).toBe(false);
  });

  it("a read-only tmpfs hides the image's files and refuses writes, but not to a volume below it", () => {
    const task = userOf(newVolume(), { path: "/data/inner" }, { container: { tmpfs: [{ path: "/data", readOnly: true }] } });
    const mounts = taskOptions(task, noInputs).filter((option) => option.startsWith("--mount"));
    const settings = ["--log-driver=none", "--cgroups=disabled", "--network=none", "--image-volume=ignore"];
    const script = "echo 1 >/data/inner/a; (echo 1 >/data/a) 2>&1; echo /data/*";
    const printed = engines.run("podman", "run", "--rm", ...settings, ...mounts, imageOf("podman").id, "/bin/sh", "-c", script);
    expect(printed).toMatch(/Read-only file system\n\/data\/inner$/);
  });

  it("two containers write to one volume, one of them to a part and a file of it, and a third reads", async () => {
    const volume = newVolume();
    const image = imageOf("podman");
    const output: string[] = [];
    const runIn = (task: Task, script: string) =>
      withFilledVolumes(task, image, async (filled) => {
        const mounts = taskOptions(filled, noInputs).filter((option) => /^--(?:mount|user)/.test(option));
        const settings = ["--log-driver=none", "--cgroups=disabled", "--network=none", "--image-volume=ignore"];
        output.push(engines.run("podman", "run", ...settings, ...mounts, image.id, "/bin/sh", "-ec", script));
      });
    const ofApplication = { id: "shop._app.data" };
    const volumeMounts = [
      { volume: "data", subpath: "in/box", path: "/in", readOnly: false },
      { volume: "data", subpath: "state", path: "/state", fileMode: 0o644, readOnly: false },
    ];
    await runIn(userOf(volume, { path: "/srv", ofApplication }, { user: "70:70" }), "echo web >/srv/page");
    const worker = userOf(volume, { path: "", ofApplication }, { user: "70:70", container: { volumeMounts } });
    await runIn(worker, "echo worker >/in/job; echo saved >/state");
    const reader = userOf(volume, { path: "/www", ofApplication, readOnly: true }, { user: "101:101" });
    await runIn(reader, "for file in page in/box/job state; do read line </www/$file; echo $line; done");
    expect(output.at(-1)).toBe("web\nworker\nsaved");
  });
});
