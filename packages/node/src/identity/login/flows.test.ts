import { generateKeyPairSync, hash } from "node:crypto";
import type { OidcProvider } from "@aether/core/internal/identity/login/provider";
import { sampleProvider } from "@aether/core/internal/identity/login/testing/samples";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkProvider } from "./check.ts";
import { authenticate, authorizationUrl, beginDeviceFlow } from "./flows.ts";
import { loadClient, discover } from "./provider-client.ts";
import { startProvider, type RealProvider } from "./testing/real-provider.ts";

const newKey = () => generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey;
const key = newKey();
const ann = { subject: "ann", account: "Ann.Müller@example.org", groups: ["staff"] };
let real: RealProvider;
let provider: OidcProvider;

beforeAll(async () => {
  real = await startProvider({
    ann: { email: ann.account, email_verified: true, groups: ann.groups },
    eve: { email: ann.account, email_verified: false, groups: ann.groups },
  });
  provider = { ...sampleProvider, issuer: real.issuer, ca: real.ca };
}, 60_000);
afterAll(() => real.close());

async function codeOf(subject: string, client = provider) {
  const verifier = "v".repeat(43);
  const port = 4711;
  const request = { port, state: "s", challenge: hash("sha256", verifier, "base64url") };
  const redirect = await real.browse(authorizationUrl(client, await discover(client), key, request), subject, true);
  return { code: new URL(redirect).searchParams.get("code") ?? "", verifier, port };
}
const redeem = async (proof: Parameters<typeof authenticate>[3], forKey = key) =>
  authenticate(provider, await discover(provider), forKey, proof);

describe("a login at oidc-provider", { timeout: 60_000 }, () => {
  it("takes the claims from UserInfo, and its code works once", async () => {
    const proof = await codeOf("ann");
    expect(await redeem(proof)).toEqual(ann);
    await expect(redeem(proof)).rejects.toThrow("invalid_grant");
  });

  it("needs the verifier and the key that it began with", async () => {
    await expect(redeem({ ...(await codeOf("ann")), verifier: "w".repeat(43) })).rejects.toThrow("invalid_grant");
    await expect(redeem(await codeOf("ann"), newKey())).rejects.toThrow("requested for another key");
  });

  it("works for a client with a secret, which the check tries", async () => {
    const settings = { ...provider, clientId: "with-secret", clientSecret: "${secrets:aether-login/client-secret}" };
    const client = await loadClient(settings, async () => "secret");
    expect(await authenticate(client, await discover(client), key, await codeOf("ann", client))).toEqual(ann);
    const checked = async (lookUp: () => Promise<string>) =>
      (await checkProvider(settings, lookUp)).find(({ check }) => check === "client")?.result;
    const lookUps = [async () => "secret", async () => "wrong", () => Promise.reject(new Error("it is not there"))];
    expect(await Promise.all(lookUps.map(checked))).toEqual(["ok", "failed", "failed"]);
  });

  it("is refused for an address that is not verified", async () => {
    await expect(redeem(await codeOf("eve"))).rejects.toThrow("has not verified");
  });

  it("by device code is pending until the person confirms, and then works once", async () => {
    const { url, deviceCode, intervalMs } = await beginDeviceFlow(provider, await discover(provider));
    expect([intervalMs, await redeem({ deviceCode })]).toEqual([5_000, { pending: true, slowDown: false }]);
    await real.browse(url, "ann");
    expect(await redeem({ deviceCode })).toEqual(ann);
    await expect(redeem({ deviceCode }, newKey())).rejects.toThrow("invalid_grant");
  });

  it("works at once with a new signing key, and with the claims in the ID token", async () => {
    real.restart({ conformIdTokenClaims: false, features: { deviceFlow: { enabled: true }, userinfo: { enabled: false } } });
    expect(await redeem(await codeOf("ann"))).toEqual(ann);
  });
});

describe("the check of a provider", { timeout: 60_000 }, () => {
  const faults = async (settings: OidcProvider): Promise<string> =>
    (await checkProvider(settings))
      .filter(({ result }) => result !== "ok")
      .map(({ result, check, message, hint }) => `${result} ${check}: ${message}; ${hint}`)
      .join("\n");

  it("finds nothing in good settings", async () => expect(await faults(provider)).toBe(""));

  it.each<[string, () => OidcProvider, RegExp]>([
    ["an unknown CA", () => ({ ...sampleProvider, issuer: real.issuer }), /^failed discovery: .*--ca FILE$/],
    ["a final slash", () => ({ ...provider, issuer: `${real.issuer}/` }), /^failed discovery: .*calls itself/],
    ["a wrong path", () => ({ ...provider, issuer: `${real.issuer}/realm` }), /^failed discovery: .*status 404/],
    ["an unknown client", () => ({ ...provider, clientId: "other" }), /^failed client: .*invalid_client/],
    ["a client with a secret", () => ({ ...provider, clientId: "with-secret" }), /^failed client: .*public/],
    ["no device flow", () => ({ ...provider, clientId: "no-device" }), /^warning device: [^\n]*$/],
    ["unknown names", () => ({ ...provider, scopes: ["teams"], groupsClaim: "roles" }), /^warning claims: .*"teams".*"roles"/],
  ])("tells of %s", async (_what, settings, said) => expect(await faults(settings())).toMatch(said));
});
