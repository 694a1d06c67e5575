/** The RPM: the files of the Debian package, and rpmbuild to pack them. The same bytes for the same commit, with the same rpm. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listContents } from "./contents.ts";
import type { Arch } from "./platform.ts";
import { descriptionLines, docs, put, putSharedFiles, readSummary, type PackageOptions } from "./tree.ts";

const architectures: Readonly<Record<Arch, string>> = { x64: "x86_64", arm64: "aarch64" };
const payloads = { none: "w0.gzdio", gzip: "w6.gzdio", xz: "w6.xzdio" };

export const hasRpmbuild = (): boolean => spawnSync("rpmbuild", ["--version"]).status === 0;

/** Returns the package's path. */
export function makeRpm(o: PackageOptions): string {
  const name = `aether-${o.version}-1.${architectures[o.arch]}.rpm`;
  const work = mkdtempSync(join(tmpdir(), "aether-rpm-"));
  const tree = join(work, "tree");
  try {
    putSharedFiles(o, tree, "site-functions");
    put(tree, "usr/share/licenses/aether/LICENSE", readFileSync(join(o.root, "packages/cli/LICENSE")));
    put(tree, `${docs}/CONTENTS`, listContents(tree, ["usr"]));
    const macros = {
      aether_version: o.version,
      aether_summary: readSummary(o.root),
      aether_description: descriptionLines.join("\\\n"),
      _topdir: work,
      _dbpath: join(work, "database"),
      _rpmdir: o.folder,
      _rpmfilename: name,
      _binary_payload: payloads[o.compression],
    };
    const definitions = Object.entries(macros).flatMap(([macro, value]) => ["--define", `${macro} ${value}`]);
    const target = `--target=${architectures[o.arch]}-linux`;
    execFileSync("rpmbuild", ["-bb", "--quiet", target, ...definitions, join(import.meta.dirname, "rpm/aether.spec")], {
      env: { ...process.env, SOURCE_DATE_EPOCH: String(o.date), AETHER_TREE: tree },
      stdio: ["ignore", "ignore", "inherit"],
    });
    return join(o.folder, name);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
