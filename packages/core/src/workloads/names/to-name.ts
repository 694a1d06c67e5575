import { hash } from "node:crypto";

const nameLengthMax = 32;

/**
 * "Büro Server_01" becomes "buro-server-01", and "10 DMZ" becomes "PREFIX-10-dmz". A name that has lost letters ends with a hash,
 * because two port groups under one name would put their machines into one network.
 */
export function toName(text: string, prefix: string): string {
  const plain = text.normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase();
  const words = plain.match(/[a-z\d]+/g) ?? [];
  const name = (/^[a-z]/.test(words[0] ?? "") ? words : [prefix, ...words]).join("-");
  if (name.length <= nameLengthMax && !/[^\P{L}a-z]/u.test(plain)) return name;
  const digest = hash("sha256", plain).slice(0, 5);
  return `${name.slice(0, nameLengthMax - digest.length - 1).replace(/-$/, "")}-${digest}`;
}
