/** The site's status and the audit sinks on a member. */
import { signerOf } from "../base/pki/signing.ts";
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { auditShipper } from "./audit-sink/shipper.ts";
import { sendLines, type Sender } from "./audit-sink/transports.ts";
import { siteStatusHandler, type StatusParts } from "./status-handler.ts";

interface Needs extends ClusterServices, Pick<StatusParts, "agents"> {
  readonly secrets: MemberSecrets;
}

export const observationModule = defineModule<Needs, object, object>({
  start: ({ daemon, store, cluster, node, secrets }) => {
    const sender: Sender = { cluster: cluster.name, node, tls: daemon.tls, lookUp: (value) => secrets.lookUp(value, "alert") };
    const shipper = auditShipper({
      clusterId: cluster.id,
      store,
      signer: signerOf(daemon.tls),
      now: () => daemon.clock.now(),
      send: (target, lines, stopped) => sendLines(sender, target, lines, stopped),
    });
    return { controllers: [shipper] };
  },
  handlers: (serve) => serve([siteStatusHandler], (s) => s),
});
