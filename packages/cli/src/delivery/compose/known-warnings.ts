/** A project has the same warnings at each deployment, among which a new one would be overlooked. The file here is only a cache. */
import { hash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { counted } from "../../base/terminal/counted.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { warn } from "../../workloads/workload/warnings.ts";

/** A warning that has only moved to another line is the same. */
const identify = (warning: string): string => hash("sha256", warning.replace(/^.*?:\d+: /, ""));

/**
 * Prints the warnings that this computer has not printed for the project's last deployment. `isNew`: nothing of the project runs, so
 * all are printed. Call the result once the cluster has taken the deployment: who is refused reads the refusal, and not the warnings.
 */
export async function warnOfNew(
  shell: Shell,
  project: string,
  warnings: readonly string[],
  isNew: boolean,
): Promise<() => Promise<void>> {
  const file = join(shell.home, "compose-warnings", hash("sha256", project));
  const known = isNew ? [] : (await readFile(file, "utf8").catch(() => "")).split("\n");
  const unseen = warnings.filter((warning) => {
    // Two services may have warnings of the same words, so each known one excuses one.
    const at = known.indexOf(identify(warning));
    if (at >= 0) known.splice(at, 1);
    return at < 0;
  });
  warn(shell, unseen);
  if (unseen.length < warnings.length)
    shell.err(`note: ${counted(warnings.length - unseen.length, "warning")} as before; --dry-run shows all\n`);
  return () =>
    mkdir(dirname(file), { recursive: true, mode: 0o700 })
      .then(() => writeFile(file, warnings.map(identify).join("\n")))
      .catch(() => undefined);
}
