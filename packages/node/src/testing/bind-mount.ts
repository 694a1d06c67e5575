/** A folder that an operator has mounted somewhere, for tests that run as root. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { onTestFinished } from "vitest";

export const canMount = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;

/** Mounts a new folder with the file `film` at `point`. It is of the same file system as other temporary folders. */
export function mountShare(point: string) {
  const share = mkdtempSync(join(tmpdir(), "aether-share-"));
  writeFileSync(join(share, "film"), "precious");
  mkdirSync(point, { recursive: true });
  execFileSync("mount", ["--bind", share, point]);
  // A faulty rename takes the mount along, so it is found by its source.
  function unmount(): void {
    const lines = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
    for (const [, , , source = "", at = ""] of lines.map((line) => line.split(" ")))
      if (source.includes(basename(share))) execFileSync("umount", [at.replaceAll("\\040", " ")]);
  }
  onTestFinished(() => {
    unmount();
    rmSync(share, { recursive: true });
  });
  return { share, unmount, readFilm: () => readFileSync(join(share, "film"), "utf8") };
}
