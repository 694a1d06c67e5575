import { existsSync } from "node:fs";
import { join } from "node:path";
import { bundleText } from "@aether/core/internal/maintenance/rollout/bundle-text";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import { indexEntry } from "@aether/node/internal/host/role-bundle/layout";
import { listFolder } from "@aether/system/internal/durable-file";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { withBundle } from "../archive/with-bundle.ts";
import { pushBundle, type Pushed } from "./push-bundle.ts";
import { withDepot } from "./with-depot.ts";

/** `aether bundle push FILE|FOLDER`. */
export const run: Run = async (call, shell) => {
  const paths = await listBundles(homePath(call.arg("file")));
  const bundles = new Array<Pushed>();
  return withDepot(call, shell, async (connection) => {
    for (const path of paths) {
      const pushed = await withBundle(path, (source) => pushBundle(connection, shell, source));
      bundles.push(pushed);
      if (call.output !== "json") shell.out(`${formatPushed(pushed)}\n`);
    }
    if (call.output === "json") shell.out(`${JSON.stringify({ bundles })}\n`);
  });
};

/** The bundles of a depot's folder, each role's from the oldest on; or else the path itself. */
async function listBundles(path: string): Promise<readonly string[]> {
  const top = join(path, "bundles");
  const found = new Array<string>();
  if (!existsSync(top)) return [path];
  for (const role of (await listFolder(top)).filter((name) => !name.startsWith(".")).toSorted())
    for (const sequence of (await listFolder(join(top, role)).catch(() => [])).toSorted((a, b) => Number(a) - Number(b)))
      // The index is written last, so a copy that was cut has none.
      if (existsSync(join(top, role, sequence, indexEntry))) found.push(join(top, role, sequence));
  if (found.length > 0) return found;
  throw usage(`${printable(path)} holds no role bundle`, "add one: aether bundle export ROLE --to FOLDER");
}

function formatPushed(pushed: Pushed): string {
  const name = `${bundleText(pushed)} (${shortDigest(pushed.id)})`;
  if (!pushed.changed) return `the depot has ${name} already`;
  return `pushed ${name}: ${counted(pushed.newBlobs, "new blob")}, ${bytesText(pushed.newBytes)}`;
}
