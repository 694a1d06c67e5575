/** `aether cluster host list`: the inventory, and what is installed on each host. */
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { resolveContext } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { HostsCluster } from "./hosts-cluster.ts";

interface Row {
  readonly name: string;
  readonly address: string;
  readonly login: string | null;
  readonly zone: string | null;
  readonly node: string | null;
  readonly state: string;
  readonly installed: readonly string[];
  /** Why the host could not be asked. */
  readonly silence: string | null;
}

export const run: Run = async (call, shell) => {
  const { instances } = await HostsCluster.openSynced((await resolveContext(call, shell)).cluster.name, shell);
  const records = await onHosts(() => instances.records());
  const hosts = await sideBySide(instances.options.settings.inventory, async ({ name, address, login, zone }): Promise<Row> => {
    const record = records.find(({ host }) => host === name);
    const row = { name, address, login, zone, node: null, installed: [], silence: null };
    if (record === undefined) return { ...row, state: "free" };
    const instance = await instances.describe(record);
    const seen = { ...row, installed: installedOf(instance), silence: instance.facts["silence"]?.toString() ?? null };
    return record.abandoned === true
      ? { ...seen, state: "abandoned" }
      : { ...seen, node: instance.name, state: instance.rawState };
  });
  printResult(call, shell, { hosts }, renderTable(columns, hosts, call.output === "wide", shell.columns).trimEnd());
  return exit.done;
};

/** Paths, "content of PATH" and "user NAME". */
export const installedOf = ({ facts }: Instance): readonly string[] =>
  String(facts["installed"] ?? "")
    .split("\n")
    .flatMap((line) => line.replace(/^path /, "").replace(/^content /, "content of ") || []);

const columns: readonly Column<Row>[] = [
  { title: "HOST", cell: ({ name }) => name },
  { title: "NODE", cell: ({ node }) => node ?? "-" },
  { title: "STATE", cell: ({ state }) => state },
  { title: "ZONE", cell: ({ zone }) => zone ?? "-", spare: 1 },
  { title: "ADDRESS", cell: ({ address }) => address, spare: 2 },
  { title: "LOGIN", cell: ({ login }) => login ?? "none", spare: 3 },
  {
    title: "INSTALLED",
    cell: ({ installed, silence }) => (silence === null ? installed.join(", ") : `not known: ${silence}`),
    wide: true,
  },
];
