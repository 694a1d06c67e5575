/** A node's WireGuard keys. The private halves go only to its disk and to its kernel. */
import { generateKeyPairSync } from "node:crypto";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { PublicKeys } from "@aether/core/internal/network/protocol/view-key";
import { AgentFault } from "../../host.ts";
import { tunnelKeysFile } from "../../folder.ts";
import type { Device, KeyPair, TunnelPorts } from "./ports.ts";

export type KeyPairs = Readonly<Record<Device, KeyPair>>;

export interface StoredKeys {
  readonly present: KeyPairs;
  /** The order of the last rotation that was completed, or 0. */
  readonly rotated: number;
  /** The rotation that is under way. */
  readonly next?: { readonly keys: KeyPairs; readonly order: number };
}

/** Makes and stores keys if there are none. New keys fulfil the `order` of a rotation, too. */
export async function loadKeys(ports: TunnelPorts, order: number): Promise<StoredKeys> {
  const stored = await ports.files.read<StoredKeys>(tunnelKeysFile).catch((error: unknown) => {
    // Peers learn new keys from the members, so only a file that may be readable later is worth waiting for.
    if (!(error instanceof AgentFault && error.kind === "damaged")) throw error;
    ports.log.warn("network-keys-replaced", { why: errorText(error) });
    return null;
  });
  if (stored !== null) return stored;
  const made = { present: makeKeyPairs(ports), rotated: order };
  await ports.files.save(tunnelKeysFile, made);
  return made;
}

export const makeKeyPairs = ({ makeKey }: TunnelPorts): KeyPairs => ({ direct: makeKey(), relayed: makeKey() });

export const publicHalves = ({ direct, relayed }: KeyPairs): PublicKeys => ({
  direct: direct.publicKey,
  relayed: relayed.publicKey,
});

/** Both DER forms of an X25519 key end with its 32 bytes: RFC 8410. */
export function makeKeyPair(): KeyPair {
  const { privateKey, publicKey } = generateKeyPairSync("x25519", {
    privateKeyEncoding: { type: "pkcs8", format: "der" },
    publicKeyEncoding: { type: "spki", format: "der" },
  });
  return { privateKey: privateKey.subarray(-32).toString("base64"), publicKey: publicKey.subarray(-32).toString("base64") };
}

/** As strict as `wg`, which would refuse a whole change for one bad key. */
export const isKey = (text: string | undefined): text is string => /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(text ?? "");
