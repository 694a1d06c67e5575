/** The depot's limits, and what it offers. Without Schemas, because agents load it. */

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
