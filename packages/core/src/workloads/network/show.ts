/** A placement's NIC for readers. */
import * as Schema from "effect/Schema";
import type { World } from "../../kernel/world.ts";
import type { PlacementRow } from "../placement/state.ts";
import { lastHoldOf } from "./holds.ts";
import { explainRefusedClaim } from "./plan.ts";

const Text = Schema.String;

export const NicShown = Schema.Struct({
  network: Text,
  mac: Text,
  address: Schema.NullOr(Text),
  /** Who has chosen the address: the cluster, the site's DHCP server, or the guest. */
  source: Schema.NullOr(Schema.Literals(["cluster", "dhcp", "guest"])),
  /** An address that the guest has or claims, and that names and routes do not follow. */
  refused: Schema.optionalKey(Schema.Struct({ address: Text, why: Text })),
});
export type NicShown = typeof NicShown.Type;

export function showNic(world: World, row: PlacementRow): { readonly nic?: NicShown } {
  if (row.nic === undefined || row.ended !== null) return {};
  const { network, mac, address, found } = row.nic;
  const claim = row.report?.state.found;
  const why = explainRefusedClaim(world, row) ?? explainWait(world, row);
  return {
    nic: {
      network,
      mac,
      address: address ?? found?.address ?? null,
      source: address === undefined ? (found?.by ?? null) : "cluster",
      ...(claim !== undefined && why !== undefined && { refused: { address: claim.address, why } }),
    },
  };
}

function explainWait(world: World, { nic, report, tenant }: PlacementRow): string | undefined {
  const claim = report?.state.found;
  if (claim === undefined || claim.address === nic?.found?.address) return undefined;
  const hold = lastHoldOf(world, claim.address);
  if (hold === undefined || hold.tenant === (tenant ?? null)) return undefined;
  return "another tenant had that address: it is held back for 5 minutes, and while a node is silent";
}

/** The cluster does not know the addresses of further NICs. */
export function showFurtherNics({ furtherNics, ended }: PlacementRow): { readonly furtherNics?: readonly NicShown[] } {
  if (furtherNics === undefined || ended !== null) return {};
  return { furtherNics: furtherNics.map(({ network, mac }) => ({ network, mac, address: null, source: null })) };
}
