/** The npm package oidc-provider on loopback, over HTTPS with a CA of its own, and a browser that fills in its pages. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { request as requestHttp, type IncomingMessage, type RequestListener } from "node:http";
import { createServer, request as requestHttps } from "node:https";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { deriveCa } from "../../../base/pki/cluster-ca.ts";

const { Provider } = createRequire(import.meta.url)("oidc-provider") as {
  Provider: new (issuer: string, configuration: object) => { callback(): RequestListener };
};

const deviceGrant = "urn:ietf:params:oauth:grant-type:device_code";
const client = { application_type: "native", redirect_uris: ["http://127.0.0.1/callback"], token_endpoint_auth_method: "none" };

export type RealProvider = Awaited<ReturnType<typeof startProvider>>;

/** `accounts`: claims by subject. The clients are `aether`, `no-device` and `with-secret`. */
export async function startProvider(accounts: Readonly<Record<string, object>>) {
  const authority = await deriveCa(randomUUID(), "provider");
  const own = await authority.issue({ clusterId: "0".repeat(32), role: "member", name: "id", hosts: ["127.0.0.1"], days: 1 });
  let serve: RequestListener;
  const server = createServer({ cert: own.certificate, key: own.key }, (request, response) => serve(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  /** With a new signing key. */
  const restart = (more: object = {}): void => {
    const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
    serve = new Provider(issuer, {
      clients: [
        { ...client, client_id: "aether", grant_types: ["authorization_code", deviceGrant] },
        { ...client, client_id: "no-device" },
        { ...client, client_id: "with-secret", client_secret: "secret", token_endpoint_auth_method: "client_secret_basic" },
      ],
      jwks: { keys: [key] },
      cookies: { keys: ["test"] },
      ttl: { AccessToken: 600, DeviceCode: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
      claims: { email: ["email", "email_verified"], profile: ["preferred_username"], groups: ["groups"] },
      features: { deviceFlow: { enabled: true } },
      findAccount: (_context: unknown, sub: string) => ({ accountId: sub, claims: () => ({ sub, ...accounts[sub] }) }),
      ...more,
    }).callback();
  };
  restart();
  const ca = authority.certificate;
  return {
    issuer,
    ca,
    restart,
    /** Resolves with the last page. With `stopAtRedirect` the redirect URI is not called, but returned. */
    browse: (url: string, subject: string | null, stopAtRedirect = false) => browse(ca, new URL(url), subject, stopAtRedirect),
    close: () => server.close().closeAllConnections(),
  };
}

/** Follows redirects and submits each form. A `subject` of null cancels the login. */
async function browse(ca: string, start: URL, subject: string | null, stopAtRedirect: boolean): Promise<string> {
  const cookies = new Map<string, string>();
  let url: URL = start;
  let form: string | undefined = undefined;
  for (let pages = 0; pages < 20; pages++) {
    if (url.hostname !== "127.0.0.1") throw new Error(`${url.href} is not on loopback`);
    if (stopAtRedirect && url.pathname === "/callback") return url.href;
    const response = await load(url, ca, [...cookies.values()].join("; "), form);
    for (const [pair = ""] of (response.headers["set-cookie"] ?? []).map((cookie) => cookie.split(";")))
      cookies.set(pair.replace(/=.*/, ""), pair);
    const page = Buffer.concat((await response.toArray()) as Buffer[]).toString();
    const cancel = subject === null ? /href="([^"]+\/abort)"/.exec(page)?.[1] : undefined;
    const link = response.headers.location ?? cancel;
    const action = /<form[^>]* action="([^"]+)"/.exec(page)?.[1];
    if (link === undefined && action === undefined) return page;
    const hidden = [...page.matchAll(/type="hidden" name="(\w+)" value="([^"]*)"/g)].map(([, name, value]) => `${name}=${value}`);
    form = link === undefined ? [...hidden, `login=${subject}`, "password=any"].join("&") : undefined;
    url = new URL(link ?? action ?? "", url);
  }
  throw new Error("the provider's pages do not end");
}

function load(url: URL, ca: string, cookie: string, form: string | undefined): Promise<IncomingMessage> {
  const headers = { cookie, "content-type": "application/x-www-form-urlencoded" };
  const request = url.protocol === "https:" ? requestHttps : requestHttp;
  return new Promise((resolve, fail) => {
    request(url, { method: form === undefined ? "GET" : "POST", headers, ca, agent: false }, resolve)
      .on("error", fail)
      .end(form);
  });
}
