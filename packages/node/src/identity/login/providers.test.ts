/** Where real providers differ from oidc-provider. */
import { generateKeyPairSync, hash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { sampleProvider } from "@aether/core/internal/identity/login/testing/samples";
import { expect, it, onTestFinished } from "vitest";
import { checkProvider } from "./check.ts";
import { authenticate, beginDeviceFlow } from "./flows.ts";
import { discover } from "./provider-client.ts";

const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey;
const invalid = (description: string) => ({ error: "invalid_request", error_description: description });

/** `answer` serves /token and /device. */
async function serve(answer: (path: string, form: URLSearchParams) => object, document: object = {}) {
  const server = createServer((request, response) => {
    void text(request).then((form) => {
      const endpoints = {
        authorization_endpoint: "a",
        token_endpoint: "token",
        jwks_uri: "k",
        device_authorization_endpoint: "device",
      };
      const links = Object.fromEntries(Object.entries(endpoints).map(([name, path]) => [name, `${issuer}/${path}`]));
      const body =
        request.method === "GET" ? { issuer, ...links, ...document } : answer(request.url ?? "", new URLSearchParams(form));
      return response.writeHead("error" in body ? 400 : 200).end(JSON.stringify(body));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { ...sampleProvider, issuer };
}

// github.com/googleapis/google-api-dotnet-client/issues/1827
it("the check fails at Google, which wants the secret of a native client", async () => {
  const findings = await checkProvider(await serve(() => invalid("client_secret is missing.")));
  expect(findings.find(({ check }) => check === "client")).toMatchObject({
    result: "failed",
    hint: expect.stringContaining("--client-secret"),
  });
});

// github.com/docmost/docmost/issues/1701
it("the check names the scopes that Entra ID does not know", async () => {
  const provider = await serve(() => invalid(""), { scopes_supported: ["openid", "profile", "email", "offline_access"] });
  const findings = await checkProvider({ ...provider, scopes: ["email", "groups"] });
  expect(findings.flatMap(({ unlistedScopes = [] }) => unlistedScopes)).toEqual(["groups"]);
});

// github.com/int128/kubelogin/issues/1470
it("the device flow has PKCE where Keycloak demands it", async () => {
  let challenge: string | null = null;
  const provider = await serve((path, form) => {
    if (path === "/device") {
      challenge = form.get("code_challenge");
      const begun = { device_code: "a.b", user_code: "ABCD", verification_uri: "https://id.example/device" };
      return form.get("code_challenge_method") === "S256" ? begun : invalid("Missing parameter: code_challenge_method");
    }
    const isProven =
      form.get("device_code") === "a.b" && hash("sha256", form.get("code_verifier") ?? "", "base64url") === challenge;
    return { error: isProven ? "authorization_pending" : "invalid_grant" };
  });
  const discovery = await discover(provider);
  const { deviceCode } = await beginDeviceFlow(provider, discovery);
  expect(await authenticate(provider, discovery, key, { deviceCode })).toEqual({ pending: true, slowDown: false });
});
