/** `aether secret list|history`. */
import { SecretPath } from "@aether/core/internal/workloads/secret/events";
import { loginPath } from "@aether/core/internal/workloads/secret/registry-login";
import type { SecretListed } from "@aether/core/internal/workloads/secret/routes";
import { clientOf } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checked } from "../tenancy/change.ts";
import { unreadableWarning } from "./unreadable.ts";

const columns: readonly Column<SecretListed>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "STATE", cell: ({ state }) => state },
  { title: "REVISION", cell: ({ revision }) => String(revision), right: true, wide: true },
  { title: "CHANGED (UTC)", cell: ({ changedAt }) => momentText(changedAt) },
  { title: "BY", cell: ({ changedBy }) => changedBy, wide: true },
  { title: "USED BY", cell: formatUsers, long: "cut" },
];

export function formatUsers({ usedBy, userNames, project }: Pick<SecretListed, "usedBy" | "userNames" | "project">): string {
  if (usedBy.length === 0) return project === undefined ? "-" : `the Compose project ${project}`;
  return usedBy.map((user) => (userNames?.[user] ?? user).replace(/^workload /, "")).join(", ");
}

const historyColumns: readonly Column<{
  readonly revision: number;
  readonly at: number;
  readonly action: string;
  readonly by: string;
}>[] = [
  { title: "REVISION", cell: ({ revision }) => String(revision), right: true },
  { title: "TIME (UTC)", cell: ({ at }) => momentText(at) },
  { title: "ACTION", cell: ({ action }) => action },
  { title: "BY", cell: ({ by }) => by },
];

/** A registry's login. Its host has a dot or a port, and may be written as in an image's name. */
export const loginName =
  /^(?:tenants\/([^/]+)\/)?registries\/(?:https?:\/\/)?([\w-]+(?:\.[\w-]+)+(?::\d+)?|localhost(?:[:_]\d+)?|[\w-]+:\d+|\[[\da-f:]+\](?::\d+)?)\/?$/;

/** The error does not quote the argument, which may be a secret's value typed in the wrong place. */
export function parseSecretPath(call: Invocation): string {
  const [, tenant, host] = loginName.exec(call.arg("name")) ?? [];
  return checked(call, "the name", SecretPath, host === undefined ? call.arg("name") : loginPath(host, tenant));
}

export const list: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const tenant = call.text("tenant");
    const answer = await clientOf(api).secrets.list({ query: { tenant } });
    const table = renderTable(columns, answer.secrets, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, answer, answer.secrets.length === 0 ? "there is no secret; see: aether secret set --help" : table);
    shell.err(unreadableWarning(answer.secrets));
  });

export const history: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const secret = await clientOf(api).secrets.get(parseSecretPath(call));
    const reads = (secret.reads ?? []).map((read) => ({ ...read, action: "read" }));
    const rows = [...reads, ...secret.history].toSorted((a, b) => b.at - a.at);
    printResult(call, shell, secret, renderTable(historyColumns, rows, false, shell.columns).trimEnd());
  });
