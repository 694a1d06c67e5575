import type { DatabaseShown } from "@aether/core/internal/storage/database/shapes";
import { allItems } from "../../base/context/list-items.ts";
import { requireFeature } from "../../base/context/require-feature-level.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { databasesRoute } from "./api.ts";
import { databaseFacts } from "./text.ts";
import { standbyText } from "@aether/core/internal/storage/failover/standby-text";

/** `aether database show VOLUME`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    await requireFeature(api, "databases", "aether database");
    const database = pickDatabase((await allItems(api, databasesRoute, {})).items, call.arg("volume"));
    const { id, fullName, node, path, tenant, standby } = database;
    const facts = {
      volume: fullName ?? id,
      node,
      standby: standby ? standbyText(standby) : "",
      folder: path,
      tenant: tenant ?? "",
      ...databaseFacts(database),
    };
    printResult(call, shell, database, factLines(facts).trimEnd());
    return exit.done;
  });

/** `name` is the id of a volume or of a service. */
export function pickDatabase(all: readonly DatabaseShown[], name: string): DatabaseShown {
  const named = all.filter(({ id, workload }) => id === name || workload === name);
  if (named.length > 1) throw usage(`${name} has several databases`, `name one of ${named.map(({ id }) => id).join(", ")}`);
  if (named[0] !== undefined) return named[0];
  throw new Failure(exit.notFound, `no database is known in ${JSON.stringify(name)}`, "see: aether database list");
}
