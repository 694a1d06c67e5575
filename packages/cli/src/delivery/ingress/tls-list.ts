import type { HostCertificate } from "@aether/core/internal/delivery/certificate/routes";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readEntrances, warnOf } from "./entrances.ts";

export const readCertificates = (api: Api) => clientOf(api).tls.list();
export const dayOf = (time: number | null): string => (time === null ? "-" : new Date(time).toISOString().slice(0, 10));

const columns: readonly Column<HostCertificate>[] = [
  { title: "HOST", cell: ({ host }) => host },
  { title: "SOURCE", cell: ({ source }) => source },
  { title: "STATE", cell: ({ state }) => state },
  { title: "EXPIRES", cell: ({ notAfter }) => dayOf(notAfter) },
  { title: "SECRET", cell: ({ secret }) => printable(secret), wide: true },
  { title: "CLOUD ID", cell: ({ cloud }) => printable(cloud?.id ?? "-"), wide: true },
];

/** `aether ingress tls list`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const [found, { entrances }] = await Promise.all([readCertificates(api), readEntrances(api)]);
    const table = renderTable(columns, found.certificates, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, found, found.certificates.length === 0 ? "no route has TLS" : table);
    for (const { host, message } of found.certificates)
      if (message !== "") shell.err(`warning: ${host}: ${printable(message)}\n`);
    warnOf(entrances, shell);
    return exit.done;
  });
