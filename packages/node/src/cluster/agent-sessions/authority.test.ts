import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { expect, it } from "vitest";
import { keyDigest, makeKey } from "../../agent/link/keys.ts";
import { toAgentKey } from "./authority.ts";

it("an agent's key is encoded as OpenSSL does it, also with a leading zero or on another curve", () => {
  const keys = [
    generateKeyPairSync("ed25519").publicKey,
    generateKeyPairSync("ec", { namedCurve: "P-384" }).publicKey,
    createPublicKey(makeKey()),
  ];
  const leadingZero = {
    kty: "EC",
    crv: "P-256",
    x: "AA4zwrgL2zx8_CFzFptlf32dYKVx_mRxLC3qdOZ_cvM",
    y: "3Fe8SE84Ylqe11h1dtJ4ZdI4RnqJjhzRE-Y1w8qePSQ",
  };
  for (const key of [...keys, createPublicKey({ format: "jwk", key: leadingZero })])
    expect(toAgentKey(key)).toEqual({ digest: keyDigest(key), publicKey: key.export({ type: "spki", format: "pem" }) });
});
