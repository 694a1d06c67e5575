/**
 * The claim code, and the proofs that are made with it. The code itself is never sent. A proof covers the key of the host's TLS
 * certificate, so a proxy, which has another key, cannot pass one on. With a proof in hand it could try codes at leisure: hence 100 bits.
 */
import { createHmac, randomInt } from "node:crypto";

/** Crockford's Base32: no two characters look alike on a console. */
const alphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const codeLength = 20;

export const claimPath = "/claim";

export interface Claimant {
  /** The operator's name, and their public key as PEM. */
  readonly name: string;
  readonly publicKey: string;
}

/** PEM texts. */
export interface Grant {
  readonly certificate: string;
  readonly ca: string;
}

const grouped = (characters: string): string => characters.replaceAll(/.{5}(?=.)/g, "$&-");

export const drawCode = (): string =>
  grouped(Array.from({ length: codeLength }, () => alphabet.charAt(randomInt(alphabet.length))).join(""));

/** The code as it was drawn, or null. Case, spaces and hyphens do not matter, and O, I and L are read as digits. */
export function parseCode(typed: string): string | null {
  const characters = typed.toUpperCase().replaceAll(/[\s-]/g, "").replaceAll("O", "0").replaceAll(/[IL]/g, "1");
  return new RegExp(`^[${alphabet}]{${codeLength}}$`).test(characters) ? grouped(characters) : null;
}

/** `tlsKey`: the fingerprint of the key that the host has shown. */
export const claimantProof = (code: string, tlsKey: string, { name, publicKey }: Claimant): string =>
  prove(code, ["claimant", tlsKey, name, publicKey]);

export const hostProof = (code: string, tlsKey: string, { publicKey }: Claimant, { certificate, ca }: Grant): string =>
  prove(code, ["host", tlsKey, publicKey, certificate, ca]);

const prove = (code: string, words: readonly string[]): string =>
  createHmac("sha256", code)
    .update(JSON.stringify(["aether/claim/v1", ...words]))
    .digest("base64url");
