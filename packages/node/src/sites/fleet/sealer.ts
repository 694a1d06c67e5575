/** Makes and signs this site's statement. Its key is the cluster's CA, which every member has and a recovery keeps. */
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { operationCatalog } from "@aether/core/internal/registry";
import type { Envelope } from "@aether/core/internal/sites/fleet/statement";
import { summariseSite } from "@aether/core/internal/sites/hub/summarise";
import { caPin } from "../../base/pki/ca-bundle.ts";
import { version } from "../../base/process/version.ts";
import { readPoint } from "../../cluster/gateway/operations.ts";
import type { ClusterServices } from "../../cluster/module.ts";
import { announcedAuthorities } from "./authorities.ts";
import { keyText, sealStatement } from "./envelope.ts";

export function makeSealer({ daemon: { tls, clock }, store, cluster, operations, node }: ClusterServices) {
  const authorities = announcedAuthorities(tls, store);
  const summarise = () => summariseSite(store.world, operationCatalog, version, clock.now());
  return {
    read: () => ({ summary: summarise(), pins: authorities().map((ca) => caPin(ca)) }),
    /** Without a quorum nothing is signed: the rows may be old, and an old index would look like a restore. */
    seal: async (hubTime: number | null): Promise<Envelope | Rejection> => {
      const index = await readPoint(operations, "linearizable");
      if (typeof index !== "number") return index;
      const privateKeys = await tls.caKeys().catch(errorText);
      if (typeof privateKeys === "string")
        return reject("not_ready", `${node} cannot sign: ${privateKeys}`, "ask another member");
      const statement = {
        site: cluster.name,
        clusterId: cluster.id,
        keys: authorities().map(({ publicKey }) => keyText(publicKey)),
        ancestors: (theCluster(store.world)?.row.recoveries ?? []).map(({ clusterId }) => clusterId),
        position: { ...store.auditHead(), at: Math.floor(clock.now()) },
        hubTime,
        summary: summarise(),
      };
      return sealStatement(statement, privateKeys);
    },
  };
}
