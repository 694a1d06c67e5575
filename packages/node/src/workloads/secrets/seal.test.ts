import { expect, it } from "vitest";
import { secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import { Sealed } from "@aether/core/internal/workloads/secret/events";
import { is } from "effect/Schema";
import { deriveCaKey } from "../../base/pki/cluster-ca.ts";
import { seal, deriveSealingKey, unseal } from "./seal.ts";

const key = deriveSealingKey(deriveCaKey("the cluster secret", "home"));
const word = Buffer.from("sesame");

it("the stored form stays as it is", () => {
  expect(seal(key, "db/password", word)).toMatchInlineSnapshot(`
    {
      "data": "YfqrfeFOxpJOe3V6KOCr/pygV7/0sJZp3RzLgnB/od8dQAOqz8tGNslIzPgCscUr5FUBiZdf2oYTH4QiCVW4UU1HkoqPcGeiInyac95dXdpyr5c9qqaCJiIkASU=",
      "keyId": "da7d53e4b2c1aa1e",
    }
  `);
});

it.for([1, 60, 61, secretBytesMax])("%i bytes of any kind come back", (length) => {
  const value = Buffer.from(Array.from({ length }, (_, at) => (at * 255) % 256));
  const sealed = seal(key, "a", value);
  expect(is(Sealed)(sealed)).toBe(true);
  expect(unseal(key, "a", sealed)?.equals(value)).toBe(true);
});

it("a value opens under no other name or key, and with no byte changed or cut", () => {
  const sealed = seal(key, "db/password", word);
  expect(unseal(key, "tenants/shop/db/password", sealed)).toBeNull();
  expect(unseal(deriveSealingKey(deriveCaKey("the cluster secret", "other")), "db/password", sealed)).toBeNull();
  const bytes = Buffer.from(sealed.data, "base64");
  for (const [at, byte] of bytes.entries())
    for (const damaged of [bytes.with(at, byte ^ 1), bytes.subarray(0, at)])
      expect(unseal(key, "db/password", { ...sealed, data: Buffer.from(damaged).toString("base64") })).toBeNull();
});

it("neither a password's length shows, nor that two secrets are equal", () => {
  const short = seal(key, "a", word);
  const long = seal(key, "a", Buffer.alloc(60, 1));
  const twin = seal(key, "b", word);
  expect(short.data).toHaveLength(long.data.length);
  expect(new Set([short, long, twin].flatMap(({ data }) => [data.slice(0, 16), data.slice(16, 32)])).size).toBe(6);
});
