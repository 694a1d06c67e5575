/** A CI system on loopback: oidc-provider signs the tokens and publishes the keys, behind the endpoint that Actions gives a job. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";

interface Issuer {
  callback(): RequestListener;
  readonly Client: new (metadata: object) => object;
  readonly IdToken: new (
    claims: object,
    options: object,
  ) => { set(name: string, value: unknown): void; issue(options: object): Promise<string> };
}

const { Provider } = createRequire(import.meta.url)("oidc-provider") as {
  Provider: new (issuer: string, configuration: object) => Issuer;
};

const sha = "9f3c2a1b7d4e5f60718293a4b5c6d7e8f9012345";

/** The claims of a push to main. Forgejo sends those of GitHub, without `jti`. */
export const pushClaims = {
  actions: {
    sub: "repo:acme/shop:ref:refs/heads/main",
    repository: "acme/shop",
    repository_id: "74",
    ref: "refs/heads/main",
    event_name: "push",
    sha,
    run_id: "4711",
    actor: "ada",
  },
  gitlab: {
    sub: "project_path:acme/shop:ref_type:branch:ref:main",
    project_path: "acme/shop",
    project_id: "20",
    ref: "main",
    ref_path: "refs/heads/main",
    pipeline_source: "push",
    sha,
    pipeline_id: "574",
    user_login: "ada",
  },
};

export type CiSystem = Awaited<ReturnType<typeof startCiSystem>>;

export async function startCiSystem() {
  const jobs = new Map<string, object>();
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", issuer);
    if (pathname !== "/idtoken") return provider.callback()(request, response);
    const claims = jobs.get(request.headers.authorization ?? "");
    if (claims === undefined || !searchParams.has("api-version")) return void response.writeHead(401).end();
    void mint(searchParams.get("audience") ?? "acme", claims).then((value) => response.end(JSON.stringify({ value })));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const issuer: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  let provider = withNewKey(issuer);

  function mint(audience: string, claims: object): Promise<string> {
    const client = new provider.Client({ client_id: audience, token_endpoint_auth_method: "none", redirect_uris: [issuer] });
    const token = new provider.IdToken({}, { client });
    for (const [name, value] of Object.entries(claims)) token.set(name, value);
    return token.issue({ use: "idtoken" });
  }

  return {
    issuer,
    mint,
    rotateKeys: (): void => void (provider = withNewKey(issuer)),
    /** The variables of a job of Actions, whose tokens have these claims besides those of a push. */
    jobEnvironment(claims: object = {}) {
      const secret = randomUUID();
      jobs.set(`Bearer ${secret}`, { ...pushClaims.actions, ...claims });
      return { ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer}/idtoken?api-version=2.0`, ACTIONS_ID_TOKEN_REQUEST_TOKEN: secret };
    },
    close: () => server.close().closeAllConnections(),
  };
}

function withNewKey(issuer: string): Issuer {
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
  return new Provider(issuer, {
    jwks: { keys: [key] },
    cookies: { keys: ["test"] },
    ttl: { IdToken: 300 },
    features: { devInteractions: { enabled: false } },
  });
}
