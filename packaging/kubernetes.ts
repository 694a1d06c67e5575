/** The Helm chart, the plain manifests, and a provider repository for clusterctl. The build has written the chart's CRDs. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { clusterctlFiles, operatorManifests, withVersion } from "../packages/kubernetes/src/kinds/release-files.ts";
import { reproducible } from "./image.ts";

export function writeKubernetesFiles(root: string, version: string, out: string): void {
  writeFileSync(join(out, `aether-operator-${version}.yaml`), operatorManifests(version));
  const repository = join(out, "infrastructure-aether", `v${version}`);
  mkdirSync(repository, { recursive: true });
  for (const [name, text] of Object.entries(clusterctlFiles(version))) writeFileSync(join(repository, name), text);

  const work = mkdtempSync(join(tmpdir(), "aether-chart-"));
  try {
    const about = join(work, "aether/Chart.yaml");
    cpSync(join(root, "packages/kubernetes/chart"), join(work, "aether"), { recursive: true });
    writeFileSync(about, withVersion(readFileSync(about, "utf8"), version));
    const archive = execFileSync("tar", ["-c", ...reproducible, "-C", work, "aether"], { maxBuffer: 2 ** 26 });
    writeFileSync(join(out, `aether-chart-${version}.tgz`), gzipSync(archive));
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
