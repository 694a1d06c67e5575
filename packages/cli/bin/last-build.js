/** What a checkout knows of its last build. An installed command never loads this file. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** Prints a warning if a source of the bundles was changed or removed after the build began. scripts/build/record.ts writes the record. */
export function warnOfOldBundle(root) {
  const record = join(root, "node_modules/.cache/aether-build/build.json");
  if (!existsSync(record)) return;
  const { startedAtMs, sources } = JSON.parse(readFileSync(record, "utf8"));
  const changed = sources.find((source) => {
    const stats = statSync(`${root}/${source}`, { throwIfNoEntry: false });
    return stats === undefined || stats.mtimeMs > startedAtMs;
  });
  if (changed !== undefined) process.stderr.write(`warning: this build is older than ${changed}\nhint: npm run build\n`);
}
