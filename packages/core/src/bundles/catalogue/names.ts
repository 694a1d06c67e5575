/** How the depot names things. Without Schemas, because agents load it. */
import { shortDigest } from "../../workloads/artifact/names.ts";

/** The label of a node, or of a join token, that names its role. */
export const roleLabel = "role-bundle";
export const roleWord = {
  pattern: /^[a-z][a-z0-9-]{0,62}$/,
  expected: "1 to 63 lower-case letters, digits and hyphens, a letter first",
};

/** A push is one entry of the log, with an event for each blob. The index travels in one request. */
export const depotLimits = { bundles: 200, blobs: 3_000, indexBytes: 800 * 1024, signatures: 8 } as const;

/** What an agent needs to fetch a bundle and to verify it. The index is the artifact with the digest `id`. */
export interface OfferedBundle {
  readonly id: string;
  readonly role: string;
  readonly version: string;
  readonly indexBytes: number;
  readonly signatures: readonly string[];
}

/** "gnb:1.2.0", which commands take as well. */
export const bundleText = ({ role, version }: { readonly role: string; readonly version: string }): string =>
  `${role}:${version}`;
export const bundleLabel = (id: string, bundle: Parameters<typeof bundleText>[0] | undefined): string =>
  bundle === undefined ? shortDigest(id) : bundleText(bundle);
