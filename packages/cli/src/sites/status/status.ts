/** `aether site status`. */
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Bond, DrbdDevice, Unknown } from "@aether/core/internal/sites/facts/events";
import { isUnknown, peerKey } from "@aether/core/internal/sites/facts/protocol";
import type { SiteStatusAnswer } from "@aether/core/internal/sites/status/routes";
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

type Node = SiteStatusAnswer["nodes"][number];

interface Row {
  readonly node: Node;
  readonly thing: string;
  readonly state: string;
  readonly ageMs?: number | undefined;
}

export const run: Run = async (call, shell) => {
  const status = await withConnection(call, shell, ({ api }) => clientOf(api).siteStatus.get({ timeoutMs: 15_000 }));
  const table = renderTable(columns, status.nodes.flatMap(rowsOf), false, shell.columns).trimEnd();
  const problems = status.problems.map(({ node, text }) => `  ${node}: ${printable(text)}`);
  const body = status.nodes.length === 0 ? "no agent has joined yet; to add one: aether agent token create" : table;
  printResult(call, shell, status, [`phase: ${status.phase}`, ...problems, "", body].join("\n"));
  return exit.done;
};

const columns: readonly Column<Row>[] = [
  { title: "NODE", cell: ({ node }) => node.name },
  { title: "AGENT", cell: ({ node }) => (node.observeOnly ? "observes" : "manages"), spare: 1 },
  { title: "THING", cell: ({ thing }) => printable(thing) },
  { title: "AGE", cell: ({ ageMs }) => (ageMs === undefined ? "-" : humanDuration(ageMs)), right: true },
  { title: "STATE", cell: ({ state }) => printable(state), long: "wrap" },
];

function rowsOf(node: Node): readonly Row[] {
  const each = <T>(thing: string, facts: readonly T[] | Unknown, row: (one: T) => Omit<Row, "node">): readonly Row[] =>
    isUnknown(facts) ? [{ node, thing, state: "unknown" }] : facts.map((one) => ({ node, ...row(one) }));
  const { agesMs } = node;
  const rows = [
    ...each("bonds", node.bonds, (bond) => ({ thing: `bond ${bond.name}`, state: bondText(bond), ageMs: agesMs["bonds"] })),
    ...each("drbd", node.drbd, (device) => ({
      thing: `drbd ${device.resource}/${device.volume}`,
      state: deviceText(node, device),
      ageMs: agesMs["drbd"],
    })),
    ...each("tools", node.tools, ({ name, state, health }) => ({
      thing: `tool ${name}`,
      state: health === "unknown" ? health : `${state} (${health})`,
      ageMs: agesMs[`tool/${name}`],
    })),
  ];
  return rows.length > 0 ? rows : [{ node, thing: "-", state: "no bond, DRBD or adapter" }];
}

function bondText({ mode, ports, active, lacp }: Bond): string {
  const partner = partnerText(lacp);
  const up = `${ports.filter((port) => port.up).length} of ${ports.length} ports up`;
  return [mode, up, ...(active === null ? [] : [`on ${active}`]), ...(mode === "802.3ad" ? [partner] : [])].join(", ");
}

function partnerText(lacp: Bond["lacp"]): string {
  if (lacp === null) return "partner unknown";
  return lacp.partner === null ? "no partner" : `partner ${lacp.partner}`;
}

function deviceText({ outOfSyncBytes }: Node, device: DrbdDevice): string {
  const peers = device.peers.map((peer) => {
    const bytes = outOfSyncBytes[peerKey(device, peer)];
    const words = [
      peer.replication === "Off" ? peer.connection : `${peer.role}, ${peer.disk}, ${peer.replication}`,
      peer.protocol === null ? [] : `protocol ${peer.protocol}`,
      bytes === undefined ? [] : `${bytesText(bytes)} out of sync`,
      peer.splitBrain ? "SPLIT BRAIN" : [],
    ];
    return `${peer.name}: ${words.flat().join(", ")}`;
  });
  return [`${device.role}, ${device.disk}${device.suspended ? ", suspended" : ""}`, ...peers].join("; ");
}
