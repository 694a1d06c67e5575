/**
 * The addresses that systemd keeps all workloads from. The units of members and of cloud machines list the metadata service there. systemd
 * cannot spare DNS or a single workload, so on a node with nft the agent's own table takes that part over.
 */
import { metadataAddresses } from "@aether/core/internal/workloads/spec/cloud-metadata";
import { isInstalled } from "./tool.ts";

export function listDeniedAddresses(
  setting = process.env["AETHER_WORKLOAD_DENY"],
  hasNft = isInstalled("nft"),
): readonly string[] {
  const listed = setting?.match(/[^\s,]+/g) ?? [];
  return hasNft ? listed.filter((address) => !metadataAddresses.includes(address)) : listed;
}

export const isMetadataDeniedBySystemd = (): boolean =>
  listDeniedAddresses().some((address) => metadataAddresses.includes(address));
