import { errnoOf } from "@aether/cloud/internal/local/durable-file";
import { openBundle } from "@aether/node/internal/host/role-bundle/open";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import { BadBundle } from "@aether/node/internal/host/role-bundle/verified";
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
    throw new Failure(exit.rejected, printable(error.message), "copy or build it again");
  } finally {
    await source?.close();
  }
}
