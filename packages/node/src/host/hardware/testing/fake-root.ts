/** A folder in place of a machine's `/`: sysfs as Linux lays it out, and sparse files as disks. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";

type Files = Readonly<Record<string, string | Buffer>>;

const env = { ...process.env, PATH: `${process.env["PATH"]}:/usr/sbin:/sbin`, MTOOLS_SKIP_CHECK: "1", LC_ALL: "C.UTF-8" };
export const has = (...programs: string[]): boolean =>
  spawnSync("sh", ["-c", 'for each; do command -v "$each" || exit 1; done', "sh", ...programs], { env }).status === 0;

const casesFile = new URL("../../../../../../fixtures/cases/machines/inspection.json", import.meta.url);
export const casesOf = <T>(kind: string): readonly (T & { readonly id: string })[] =>
  (JSON.parse(readFileSync(casesFile, "utf8")) as Record<string, never[]>)[kind] ?? [];

export class FakeRoot {
  readonly root = mkdtempSync(join(tmpdir(), "aether-root-"));

  /** It is removed when the test ends. */
  constructor() {
    onTestFinished(() => rmSync(this.root, { recursive: true, force: true }));
  }

  at = (...path: string[]): string => join(this.root, ...path);

  /** Runs in the root, so that `dev/vda` is the file. */
  tool = ([program = "", ...args]: readonly string[], input: string | Buffer = ""): string =>
    execFileSync(program, args, {
      cwd: this.root,
      env,
      input,
      encoding: "utf8",
      stdio: "pipe",
      timeout: 90_000,
      killSignal: "SIGKILL",
    });

  put(folder: string, files: Files): void {
    mkdirSync(this.at(folder), { recursive: true });
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(this.at(folder, name)), { recursive: true });
      writeFileSync(this.at(folder, name), content);
    }
  }

  link(path: string, target: string): void {
    this.put(target, {});
    this.put(dirname(path), {});
    symlinkSync(this.at(target), this.at(path));
  }

  /** `device` is below sys/devices. `files` are the block device's, with `device/…` for those of the device. */
  addDisk(name: string, bytes: number, device: string, files: Files = {}): void {
    this.link(`sys/block/${name}/device`, `sys/devices/${device}`);
    this.put(`sys/block/${name}`, { size: `${bytes / 512}\n`, ...files });
    this.put("dev", { [name]: "" });
    truncateSync(this.at("dev", name), bytes);
  }

  addCard(name: string, address: string, files: Files = {}): void {
    this.link(`sys/class/net/${name}/device`, `sys/devices/pci0000:00/0000:00:02.0/${name}`);
    this.put(`sys/class/net/${name}`, { address: `${address}\n`, type: "1\n", carrier: "1\n", ...files });
  }
}
