import { existsSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { openBundle } from "@aether/node/internal/host/role-bundle/open";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import { BadBundle } from "@aether/node/internal/host/role-bundle/verified";
import { errnoOf } from "@aether/system/internal/durable-file";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { homePath } from "../../base/terminal/text-file.ts";

/** Opens the archive or folder that the user has named. Damage, also where `use` finds it, ends the command with exit code 4. */
export async function withBundle<A>(path: string, use: (source: BundleSource) => Promise<A> | A): Promise<A> {
  let source: BundleSource | undefined;
  try {
    source = await openBundle(homePath(path));
    return await use(source);
  } catch (error) {
    if (source === undefined && errnoOf(error) === "ENOENT")
      throw new Failure(exit.notFound, `there is no file ${printable(path)}`, "name a file ROLE-VERSION.role");
    if (!(error instanceof BadBundle)) throw error;
    const isDepot = existsSync(join(homePath(path), "bundles"));
    const hint = isDepot
      ? `to list them: ls -d ${printable(shellWord(join(homePath(path), "bundles")))}/*/*`
      : "copy or build it again";
    throw new Failure(exit.rejected, printable(error.message), hint);
  } finally {
    await source?.close();
  }
}
