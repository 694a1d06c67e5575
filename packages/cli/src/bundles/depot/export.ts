import { bundleText } from "@aether/core/internal/maintenance/rollout/bundle-text";
import { BadBundle } from "@aether/node/internal/host/role-bundle/verified";
import { writeToFolder } from "@aether/node/internal/host/role-bundle/write";
import { errnoOf } from "@aether/system/internal/durable-file";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { openDepotBundle } from "./depot-source.ts";
import { withDepot } from "./with-depot.ts";

/** `aether bundle export BUNDLE --to FOLDER`. */
export const run: Run = (call, shell) => {
  const depot = call.text("to") ?? "";
  return withDepot(call, shell, async (connection) => {
    const source = await openDepotBundle(connection, call.arg("bundle"));
    const path = await writeToFolder(depot, source).catch((error: unknown) => {
      if (error instanceof BadBundle) throw new Failure(exit.rejected, printable(error.message), "");
      if (error instanceof Failure || errnoOf(error) === undefined) throw error;
      throw new Failure(exit.failed, `cannot write to ${printable(depot)}: ${faultText(error)}`, "run this again to resume");
    });
    const { role, version, sequence } = source.index;
    printResult(
      call,
      shell,
      { id: source.id, role, version, sequence, path },
      `wrote ${bundleText(source.index)} to ${printable(path)}`,
    );
  });
};
