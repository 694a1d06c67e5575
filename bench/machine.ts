/** What the numbers were measured on. */
import { hash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { readBuildRecord, readCommit, type BuildRecord } from "../scripts/build/record.ts";
import { builtDaemon } from "./builds.ts";

/** One line; the load is what else the machine did just before. */
export function machineLine(): string {
  const cpu = cpus();
  const load = readFileSync("/proc/loadavg", "utf8").split(" ")[0];
  const memory = Math.round(totalmem() / 2 ** 30);
  return `${cpu.length} × ${cpu[0]?.model ?? "unknown"}, ${memory} GiB, node ${process.version}, load average before: ${load}`;
}

/** The commit that the daemon's bundle was built from. */
export function commitLine(daemon = builtDaemon): string {
  if (!existsSync(daemon)) return readCommit();
  return describeBundle(hash("sha256", readFileSync(daemon)), readBuildRecord(), readCommit());
}

/** Some parts run the sources and not the bundle, so a checkout at another commit is named too. */
export function describeBundle(
  sha256: string,
  build: Pick<BuildRecord, "commit" | "daemonSha256"> | null,
  checkout: string,
): string {
  const bundle = build?.daemonSha256 === sha256 ? build.commit : `sha256:${sha256.slice(0, 12)}`;
  return bundle === checkout ? bundle : `${bundle} (sources at ${checkout})`;
}
