/** What a build was made from. The record lies outside the packages, so that the same sources give the same bytes. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

export interface BuildRecord {
  readonly commit: string;
  readonly startedAtMs: number;
  /** Relative to the checkout. packages/cli/bin/last-build.js compares their times with the build's. */
  readonly sources: readonly string[];
  readonly daemonSha256: string;
}

const root = join(import.meta.dirname, "../..");
/** Holds the record and the source maps. */
export const buildFolder = join(root, "node_modules/.cache/aether-build");
export const buildRecordPath = join(buildFolder, "build.json");

export const readBuildRecord = (): BuildRecord | null =>
  existsSync(buildRecordPath) ? JSON.parse(readFileSync(buildRecordPath, "utf8")) : null;

/** Short id of the checkout's commit, with a plus when what is built differs from it; "unknown" without git. */
export function readCommit(): string {
  const git = (...args: string[]): string =>
    execFileSync("git", ["--no-optional-locks", ...args], { cwd: root, encoding: "utf8", stdio: "pipe" }).trim();
  try {
    const changes = git("status", "--porcelain", "--untracked-files=no", "--", "packages", "scripts/build");
    return `${git("rev-parse", "--short", "HEAD")}${changes === "" ? "" : "+"}`;
  } catch {
    return "unknown";
  }
}
