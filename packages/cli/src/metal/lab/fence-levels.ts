/** Declares the lab's BMC for each of its machines that the cluster has discovered. Their nodes are fenced by it. */
import { randomUUID } from "node:crypto";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { LevelsShown } from "@aether/core/internal/fencing/fence/shapes";
import type { Api } from "../../base/context/api.ts";
import { systemsLink } from "./bmc.ts";
import { bmcUser, type BmcAccess, type Box } from "./lab-file.ts";
import { rowsOf } from "./rows.ts";

/** The function looks only at machines whose phase has changed since its last call. Levels that somebody else has declared stay. */
export function levelDeclarer(
  { url, fingerprint }: BmcAccess,
  password: string,
): (api: Api, boxes: readonly Box[]) => Promise<void> {
  const phases = new Map<string, string>();
  return async (api, boxes) => {
    for (const [at, row] of (await rowsOf(api, boxes)).entries()) {
      if (row === undefined || row.phase === "retired" || phases.get(row.name) === row.phase) continue;
      const { levels, declared, outdated } = await api.call<LevelsShown>("GET", apiPaths.fences.levels(row.name));
      const isOfEarlierProcess = levels.some(
        (one) => one.type === "redfish" && one.password === password && one.fingerprint !== fingerprint,
      );
      const level = { type: "redfish", url: `${url}${systemsLink}/${boxes[at]?.name}`, user: bmcUser, password, fingerprint };
      if (!declared || outdated || isOfEarlierProcess)
        await api.call("PUT", apiPaths.fences.setLevels(row.name), { body: { levels: [level] }, idempotencyKey: randomUUID() });
      phases.set(row.name, row.phase);
    }
  };
}
