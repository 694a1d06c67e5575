/** Where clouds serve a machine's user data and credentials (docs/guides/workloads/cloud-metadata.md). Agents load this file. */

export const metadataAddresses: readonly string[] = [
  // AWS, Google Cloud, Azure, Hetzner and most others.
  "169.254.169.254",
  // Azure's wire server, which gives out the machine's certificates and the settings of its extensions.
  "168.63.129.16",
  // Alibaba Cloud.
  "100.100.100.200",
  // AWS, Google Cloud, and then Hetzner and OpenStack.
  "fd00:ec2::254",
  "fd20:ce::254",
  "fe80::a9fe:a9fe",
];

/** As with all host access, a member's machine meets it only with the label `allow-member-access`. */
export const cloudMetadataNeed = "host-access:cloud-metadata";

/** With the value "yes", all workloads of the node reach the service. */
export const openMetadataLabel = "allow-cloud-metadata";
