import type { X509Certificate } from "node:crypto";
import { runningRotation } from "@aether/core/internal/identity/rotation/state";
import type { World } from "@aether/core/internal/kernel/world";
import { caPin, casIn } from "../../base/pki/ca-bundle.ts";

/**
 * Returns a function that gives the CAs which a hub or a site tells the other of. While a rotation can be aborted, the new one is left out.
 * From then on it comes first: a hub that adds the site meanwhile trusts only the first, and the other may have leaked.
 */
export function announcedAuthorities(tls: { readonly ca: string }, store: { readonly world: World }) {
  let parsed = { text: "", cas: [] as readonly X509Certificate[] };
  return (): readonly X509Certificate[] => {
    if (parsed.text !== tls.ca) parsed = { text: tls.ca, cas: casIn(tls.ca) };
    const rotation = runningRotation(store.world);
    const cas = parsed.cas.slice(0, 2);
    if (rotation?.phase === "distributing") return cas.slice(0, 1);
    return cas[1] !== undefined && caPin(cas[1]) === rotation?.next.pin ? cas.toReversed() : cas;
  };
}

export const pemOf = (cas: readonly X509Certificate[]): string => cas.map((ca) => ca.toString()).join("");
