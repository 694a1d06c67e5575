/** The text of an agent token. Each part is 32 hex digits. */

export interface Token {
  readonly clusterId: string;
  /** The start of the SHA-256 of the CA's public key. */
  readonly pin: string;
  readonly secret: string;
}

const pattern = /^aether1\.([0-9a-f]{32})\.([0-9a-f]{32})\.([0-9a-f]{32})$/;

export const tokenText = ({ clusterId, pin, secret }: Token): string => `aether1.${clusterId}.${pin}.${secret}`;

/** Null for what is no token. Case, quotes and the line breaks of a pasted text do not matter. */
export function parseToken(text: string): Token | null {
  const [, clusterId, pin, secret] = pattern.exec(text.replaceAll(/[\s"']/g, "").toLowerCase()) ?? [];
  return clusterId === undefined || pin === undefined || secret === undefined ? null : { clusterId, pin, secret };
}

/** `hash`: the SHA-256 of the secret's text, in hex. */
export const tokenIdOf = (hash: string): string => hash.slice(0, 12);
