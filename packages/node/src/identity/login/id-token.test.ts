import { generateKeyPairSync } from "node:crypto";
import { sampleProvider } from "@aether/core/internal/identity/login/testing/samples";
import { SignJWT, UnsecuredJWT } from "jose";
import { describe, expect, it } from "vitest";
import { readAccount, readGroups, verifyIdToken } from "./id-token.ts";

const newPair = () => generateKeyPairSync("ec", { namedCurve: "P-256" });
const pair = newPair();
const keys = { keys: [pair.publicKey.export({ format: "jwk" })] };
const now = Math.floor(Date.now() / 1_000);
const good = { iss: sampleProvider.issuer, aud: "aether", sub: "ann", iat: now, exp: now + 600, nonce: "n" };
const signed = (claims: object, key: Parameters<SignJWT["sign"]>[0] = pair.privateKey, alg = "ES256"): Promise<string> =>
  new SignJWT({ ...good, ...claims }).setProtectedHeader({ alg }).sign(key);
const verify = async (token: string | Promise<string>) => verifyIdToken(sampleProvider, keys, await token, "n");

describe("an ID token", () => {
  it.each([{}, { aud: ["aether", "other"], azp: "aether" }, { iat: now + 30 }])("is accepted with %j", async (claims) => {
    expect(await verify(signed(claims))).toMatchObject({ sub: "ann" });
  });

  it.each([
    [{ iss: "https://other.example.org" }, "iss"],
    [{ aud: "other" }, "aud"],
    [{ aud: ["aether", "other"] }, "azp"],
    [{ azp: "other" }, "azp"],
    [{ exp: now - 120 }, "clocks"],
    [{ exp: undefined }, "exp"],
    [{ iat: now - 3_600 }, "iat"],
    [{ iat: now + 3_600 }, "iat"],
    [{ nbf: now + 3_600 }, "nbf"],
    [{ nonce: undefined }, "another key"],
    [{ sub: "" }, "sub"],
  ])("is refused with %j", (claims, why) => expect(verify(signed(claims))).rejects.toThrow(why));

  it("needs the signature of a published key", async () => {
    await expect(verify(signed({}, newPair().privateKey))).rejects.toThrow("signature");
    await expect(verify(signed({}, Buffer.from(JSON.stringify(keys)), "HS256"))).rejects.toThrow("not allowed");
    await expect(verify(new UnsecuredJWT(good).encode())).rejects.toThrow("not allowed");
  });
});

describe("claims", () => {
  it("give a name of one line, and an address only if it is verified", () => {
    expect(readAccount({ upn: "ann" }, "upn")).toBe("ann");
    expect(readAccount({ email: "a@b", email_verified: "true" }, "email")).toBe("a@b");
    for (const verified of [undefined, false, "false"])
      expect(() => readAccount({ email: "a@b", email_verified: verified }, "email")).toThrow("not verified");
    for (const upn of ["a\nb", "", 7, "a".repeat(256)]) expect(() => readAccount({ upn }, "upn")).toThrow('claims seen: ["upn"]');
  });

  it("give groups from a list, one text, a path or a name with dots", () => {
    expect(readGroups({ groups: ["a", 1, "b"] }, "groups")).toEqual(["a", "b"]);
    expect(readGroups({ groups: "a b" }, "groups")).toEqual(["a b"]);
    expect(readGroups({ realm_access: { roles: ["a"] } }, "realm_access.roles")).toEqual(["a"]);
    expect(readGroups({ "https://example.org/groups": ["a"] }, "https://example.org/groups")).toEqual(["a"]);
    expect(() => readGroups({}, "constructor.name")).toThrow("sent no groups");
  });
});

it("tells a person whose groups Entra ID has left out, because they are over 200, what helps", () => {
  const claims = { _claim_names: { groups: "src1" }, _claim_sources: { src1: { endpoint: "https://graph.example" } } };
  expect(() => readGroups(claims, "groups")).toThrow(
    expect.objectContaining({ rejection: expect.objectContaining({ hint: expect.stringContaining("app roles") }) }),
  );
});
