import { existsSync } from "node:fs";
import { join } from "node:path";
import { errnoOf, listFolder } from "@aether/cloud/internal/local/durable-file";
import { bundleText } from "@aether/core/internal/bundles/catalogue/names";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import { indexEntry } from "@aether/node/internal/host/role-bundle/layout";
import { openBundle } from "@aether/node/internal/host/role-bundle/open";
import { BadBundle } from "@aether/node/internal/host/role-bundle/verified";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { printable } from "../../base/terminal/printable.ts";
import { pushBundle, type Pushed } from "./push-bundle.ts";
import { withDepot } from "./with-depot.ts";

/** `aether bundle push FILE|FOLDER`. */
export const run: Run = async (call, shell) => {
  const [paths, bundles] = [await listBundles(call.arg("file")), new Array<Pushed>()];
  return withDepot(call, shell, async (connection) => {
    for (const path of paths) {
      const source = await openBundle(path).catch((error: unknown) => explain(path, error));
      const pushed = await pushBundle(connection, shell, source)
        .catch((error: unknown) => (error instanceof BadBundle ? explain(path, error) : Promise.reject(error as Error)))
        .finally(() => source.close());
      bundles.push(pushed);
      if (call.output !== "json") shell.out(`${formatPushed(pushed)}\n`);
    }
    if (call.output === "json") shell.out(`${JSON.stringify({ bundles })}\n`);
  });
};

/** The bundles of a depot's folder, each role's from the oldest on; or else the path itself. */
async function listBundles(path: string): Promise<readonly string[]> {
  const [top, found] = [join(path, "bundles"), new Array<string>()];
  if (!existsSync(top)) return [path];
  for (const role of (await listFolder(top)).filter((name) => !name.startsWith(".")).toSorted())
    for (const sequence of (await listFolder(join(top, role)).catch(() => [])).toSorted((a, b) => Number(a) - Number(b)))
      // The index is written last, so a copy that was cut has none.
      if (existsSync(join(top, role, sequence, indexEntry))) found.push(join(top, role, sequence));
  if (found.length > 0) return found;
  throw usage(`${printable(path)} holds no role bundle`, "add one: aether bundle export ROLE --to FOLDER");
}

function explain(path: string, error: unknown): never {
  if (error instanceof BadBundle) throw new Failure(exit.rejected, printable(error.message), "get a new copy of it");
  throw errnoOf(error) === undefined ? error : usage(`cannot read ${printable(path)}: ${faultText(error)}`, "check the path");
}

function formatPushed(pushed: Pushed): string {
  const name = `${bundleText(pushed)} (${shortDigest(pushed.id)})`;
  if (!pushed.changed) return `the depot has ${name} already`;
  return `pushed ${name}: ${counted(pushed.newBlobs, "new blob")}, ${bytesText(pushed.newBytes)}`;
}
