import { shownName } from "@aether/core/internal/workloads/names/words";
import { requireFeature } from "../../base/context/require-feature-level.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { readDatabase } from "./api.ts";
import { databaseFacts } from "./text.ts";
import { standbyText } from "@aether/core/internal/storage/failover/standby-text";

/** `aether database show VOLUME`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    await requireFeature(api, "databases", "aether database");
    const volume = call.arg("volume");
    const database = await readDatabase(api, volume);
    if (database === undefined)
      throw new Failure(exit.notFound, `no database is known in volume ${JSON.stringify(volume)}`, "see: aether database list");
    const { id, fullName, node, path, tenant, standby } = database;
    const facts = {
      volume: shownName(id, fullName),
      node,
      standby: standby ? standbyText(standby) : "",
      folder: path,
      tenant: tenant ?? "",
      ...databaseFacts(database),
    };
    printResult(call, shell, database, factLines(facts).trimEnd());
    return exit.done;
  });
