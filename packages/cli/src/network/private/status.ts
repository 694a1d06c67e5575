/** `aether network`, and `aether network status`. */
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { PeerStatus } from "@aether/core/internal/network/protocol/report";
import type { NetworkNodeShown, NetworkStatus } from "@aether/core/internal/network/status/shapes";
import { formatBrokenPath } from "@aether/core/internal/network/status/wording";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf } from "../../base/context/api.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import { formatRefusals } from "../../base/placement/refusals.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";

/** Beyond this, the tunnels of several nodes would bury the rest. */
const tunnelsShownMax = 30;

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const node = call.text("node");
    const query = node === undefined ? {} : { node };
    const status = await clientOf(withStaleReads(api, shell)).privateNetwork.status({ query });
    printResult(call, shell, status, formatStatus(status, call.output === "wide", shell.columns).trimEnd());
    return exit.done;
  });

function formatTraits({ isBehindNat, isRelay, isRotating }: NetworkNodeShown): string {
  const traits = { "behind NAT": isBehindNat, "relay node": isRelay, "rotates keys": isRotating };
  return Object.entries(traits)
    .flatMap(([trait, isTrue]) => (isTrue ? trait : []))
    .join(", ");
}

const countAnswering = (peers: readonly PeerStatus[]): number => peers.filter(({ roundTripMs }) => roundTripMs !== null).length;

const nodeColumns: readonly Column<NetworkNodeShown>[] = [
  { title: "NODE", cell: ({ name }) => name },
  { title: "STATE", cell: ({ state, isLost }) => (isLost ? "lost" : state) },
  { title: "WIREGUARD", cell: ({ engine }) => engine ?? "-", spare: 1 },
  { title: "ENDPOINT", cell: ({ endpoints }) => endpoints.join("\n") || "-" },
  { title: "BLOCKS", cell: ({ blocks }) => blocks.join("\n"), spare: 2 },
  { title: "PEERS", cell: ({ peers }) => (peers === null ? "-" : `${countAnswering(peers)} of ${peers.length}`) },
  { title: "NOTES", cell: formatTraits, long: "wrap" },
];

function formatPath({ via, roundTripMs }: PeerStatus): string {
  const way = via === null ? "direct" : `through ${printable(via)}`;
  return roundTripMs === null ? `none (trying ${way})` : way;
}

const tunnelColumns: readonly Column<PeerStatus & { readonly node: string }>[] = [
  { title: "FROM", cell: ({ node }) => node },
  { title: "TO", cell: ({ peer }) => printable(peer) },
  { title: "PATH", cell: formatPath },
  { title: "ENDPOINT", cell: ({ endpoint }) => printable(endpoint ?? "-"), spare: 1 },
  // WireGuard knows only the handshakes of the present path, so a pair without one may well have worked before.
  { title: "HANDSHAKE", cell: ({ handshakeAgeMs: ageMs }) => (ageMs === null ? "-" : `${humanDuration(ageMs)} ago`) },
  { title: "PROBE", cell: ({ roundTripMs }) => (roundTripMs === null ? "no answer" : `${roundTripMs.toFixed(1)} ms`) },
  { title: "SENT", cell: ({ sentBytes }) => bytesText(sentBytes), right: true, spare: 2 },
  { title: "RECEIVED", cell: ({ receivedBytes }) => bytesText(receivedBytes), right: true, spare: 2 },
];

export function formatStatus(status: NetworkStatus, wide: boolean, room: number | undefined): string {
  const { mode, range, port, addresses, nodes } = status;
  if (mode === "off") return "the private network is off\nto turn it on without refusing anything: aether network count\n";
  const heldFor = addresses.heldFor === null ? "" : ` while ${addresses.heldFor} is lost`;
  const facts =
    `the private network is ${mode}, in ${range}, at UDP port ${port}\n` +
    `addresses: ${addresses.used} in use, ${addresses.held} held${heldFor}, ${counted(addresses.freeBlocks, "block")} free\n`;
  const tunnels = nodes.flatMap(({ name, peers }) => (peers ?? []).map((peer) => ({ ...peer, node: name })));
  const areTunnelsShown = wide || nodes.length === 1 || tunnels.length <= tunnelsShownMax;
  const notes = [
    ...nodes.flatMap(({ name, why }) => (why === null ? [] : `${name}: ${why}`)),
    ...nodes.flatMap(({ name, isLost, brokenPaths }) =>
      isLost ? [] : brokenPaths.map((path) => formatBrokenPath(name, path, port)),
    ),
    ...status.obstacles.map((obstacle) => `cannot enforce yet: ${obstacle}`),
    ...(areTunnelsShown ? [] : ["for a node's tunnels: aether network status --node NAME"]),
  ];
  const parts = [
    facts,
    nodes.length === 0 ? "" : renderTable(nodeColumns, nodes, wide, room),
    areTunnelsShown && tunnels.length > 0 ? renderTable(tunnelColumns, tunnels, wide, room) : "",
    formatRefusals(status.refusals, wide, room),
    notes.map((note) => `${printable(note)}\n`).join(""),
  ];
  return parts.filter((part) => part !== "").join("\n");
}
