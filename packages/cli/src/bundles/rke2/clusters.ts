/** `aether bundle rke2 set|list|remove`. */
import { randomBytes, randomUUID } from "node:crypto";
import { Rke2Selection } from "@aether/core/internal/bundles/rke2/events";
import type { Rke2ClusterShown } from "@aether/core/internal/bundles/rke2/routes";
import { rke2SecretPaths } from "@aether/core/internal/bundles/rke2/view-key";
import { Name } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checked, parseName } from "../../workloads/tenancy/change.ts";
import { withDepot } from "../depot/with-depot.ts";

const help = "see: aether bundle rke2 set --help";

export const set: Run = (call, shell) =>
  withDepot(call, shell, async ({ api }) => {
    const name = parseName(call, Name);
    const first = call.text("first");
    const before = (await clientOf(api).rke2.list()).clusters.find((cluster) => cluster.name === name);
    const selection = parseSelection(call, before);
    const declare = () => clientOf(api).rke2.set(name, once({ body: { selection, ...(first !== undefined && { first }) } }));
    // Tokens are the last thing that the rule checks, so none is made for a declaration that it refuses.
    const { index } = await declare().catch((error: unknown) => {
      if (error instanceof Failure && error.reason === "not_found") return makeTokens(api, name).then(declare);
      throw error;
    });
    printResult(call, shell, { name, index }, `RKE2 cluster ${name} has ${describe(selection)}`);
  });

async function makeTokens(api: Api, name: string): Promise<void> {
  const { secrets } = await clientOf(api).secrets.list();
  for (const path of Object.values(rke2SecretPaths(name)).filter((one) => !secrets.some((secret) => secret.name === one))) {
    const base64 = Buffer.from(randomBytes(32).toString("hex")).toString("base64");
    await clientOf(api).secrets.set(path, once({ body: { base64 } }));
  }
}

function parseSelection(call: Invocation, before: Rke2Selection | undefined): Rke2Selection {
  const serverRole = call.text("servers") ?? before?.serverRole;
  const url = call.text("url") ?? before?.url ?? "none";
  if (serverRole === undefined) throw usage("a new RKE2 cluster needs --servers", help);
  const listed = (flag: string) => (call.texts(flag).length === 0 ? undefined : call.texts(flag).filter((one) => one !== "none"));
  const pairs = listed("label")?.map((label): readonly [string, string] => {
    const [key = "", ...value] = label.split("=");
    if (value.length === 0) throw usage(`--label ${JSON.stringify(label)} is not KEY=VALUE`, help);
    return [key, value.join("=")];
  });
  const { fields } = Rke2Selection;
  return {
    serverRole: checked(call, "--servers", fields.serverRole, serverRole),
    agentRoles: checked(call, "--agents", fields.agentRoles, listed("agents") ?? before?.agentRoles ?? []),
    labels: checked(call, "--label", fields.labels, pairs === undefined ? (before?.labels ?? {}) : Object.fromEntries(pairs)),
    ...(url !== "none" && { url: checked(call, "--url", fields.url, url) }),
  };
}

function describe({ serverRole, agentRoles, labels }: Rke2Selection): string {
  const pairs = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  const agents = agentRoles.length === 0 ? "" : ` and agents of the role ${agentRoles.join(" or ")}`;
  return `servers of the role ${serverRole}${agents}${pairs.length === 0 ? "" : `, with ${pairs.join(", ")}`}`;
}

const columns: readonly Column<Rke2ClusterShown["nodes"][number]>[] = [
  { title: "NODE", cell: ({ name }) => name },
  { title: "PART", cell: ({ mode }) => mode },
  { title: "JOINS", cell: ({ mode, server }) => server ?? (mode === "first-server" ? "-" : "waits for a server") },
  { title: "SERVES", cell: ({ serves }) => serves ?? "-" },
];

export const list: Run = (call, shell) =>
  withDepot(call, shell, async ({ api }) => {
    const answer = await clientOf(api).rke2.list();
    const parts = answer.clusters.map((cluster) => {
      const nodes = cluster.nodes.length === 0 ? "no node fits yet" : renderTable(columns, cluster.nodes, false, shell.columns);
      return `${cluster.name}: ${describe(cluster)}${cluster.first === null ? "" : `; first server ${cluster.first}`}\n${nodes.trimEnd()}`;
    });
    printResult(call, shell, answer, parts.join("\n\n") || `there is no RKE2 cluster; ${help}`);
  });

export const remove: Run = (call, shell) =>
  withDepot(call, shell, async ({ api }) => {
    const name = parseName(call, Name);
    const force = `${call.switched("force")}` as const;
    await confirm(shell, `this forgets the RKE2 cluster ${name}, and which server was its first`, call.switched("yes"));
    const { index } = await clientOf(api).rke2.remove(name, { query: { force }, idempotencyKey: randomUUID() });
    printResult(call, shell, { name, index }, `RKE2 cluster ${name} is removed; its secrets below rke2/${name}/ stay`);
  });
