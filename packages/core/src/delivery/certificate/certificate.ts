/** The nouns `certificate` and `acme`. Certificates follow from the routes, so only the ACME server is in backups. */
import { entrances } from "../ingress/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { SetAcmeServer } from "./commands.ts";
import { certificateEnding } from "./conditions.ts";
import { certificateController, certificateRules } from "./decide.ts";
import { AcmeServer, AcmeServerSet, certificateEvents } from "./events.ts";
import { tlsRoutes } from "./routes.ts";
import { acmeServers, certificates, evolveCertificate, secretRevisionOf } from "./state.ts";
import type { CertificateView } from "./view.ts";
import { certificatesInView } from "./view-key.ts";

export const certificate = defineNoun({
  ...certificates,
  events: certificateEvents,
  commands: certificateRules,
  evolve: evolveCertificate,
  controller: certificateController,
  routes: [tlsRoutes],
  view: {
    key: certificatesInView,
    to: { agentsIn: entrances.name },
    render: (row): CertificateView => {
      const hasSecret = row.retiredAt === undefined && (row.source === "secret" || row.issued !== null);
      return { secret: hasSecret ? { path: row.secret, revision: secretRevisionOf(row) } : null, challenge: row.challenge };
    },
  },
  conditions: [certificateEnding],
});

export const acme = defineNoun({
  ...acmeServers,
  events: [AcmeServerSet],
  commands: [
    SetAcmeServer.decidedBy((world, { id, server }) => ({
      events: isSameJson(world.get(acmeServers, id)?.row, server) ? [] : [AcmeServerSet.of(id, { server })],
    })),
  ],
  evolve: (_row, { server }) => server,
  backup: declaredBackup(
    "acme",
    AcmeServer,
    (id, server) => AcmeServerSet.of(id, { server }),
    () => "certificates that it issued need renewal",
  ),
});
