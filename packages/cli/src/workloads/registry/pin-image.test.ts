import { execFileSync } from "node:child_process";
import { createPrivateKey, hash, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import {
  buildExampleImage,
  hasRegistry,
  pushArchive,
  startRegistry,
  withPassword,
  type ImageRegistry,
} from "@aether/node/internal/testing/image-registry";
import { SignJWT } from "jose";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { pinImage } from "./pin-image.ts";
import { parseReference } from "./reference.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-registry-"));
afterAll(() => rmSync(folder, { recursive: true }));

const password = "pä:ss word";
const auth = Buffer.from(`reader:${password}`).toString("base64");

/** The environment of a user whose home holds these files. */
function homeWith(files: Readonly<Record<string, object | string>> = {}): NodeJS.ProcessEnv {
  const home = mkdtempSync(join(folder, "home-"));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), typeof content === "string" ? content : JSON.stringify(content), { mode: 0o700 });
  }
  return { HOME: home, XDG_RUNTIME_DIR: home, PATH: `${home}:/usr/bin:/bin` };
}
const loggedIn = (key: string) => homeWith({ "containers/auth.json": { auths: { [key]: { auth } } } });

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function guarded(section: object): Promise<string> {
  const registry = await startRegistry(folder, section);
  onTestFinished(() => registry.close());
  return registry.host;
}

describe("an image's name", () => {
  it.each([
    ["web", "docker.io", "library/web", "latest"],
    ["team/web:1.2_b-C", "docker.io", "team/web", "1.2_b-C"],
    ["index.docker.io/web:5000", "docker.io", "library/web", "5000"],
    ["localhost/web", "localhost", "web", "latest"],
    ["docker://Images.Example:5000/a/b__c--d:1", "images.example:5000", "a/b__c--d", "1"],
    ["[::1]:5000/web", "[::1]:5000", "web", "latest"],
  ])("%s is completed", (text, host, repository, tag) => expect(parseReference(text)).toEqual({ host, repository, tag }));

  it.each([
    "",
    "Web",
    "web:",
    "-web",
    "a/../b",
    "web?x",
    "web@sha256:12",
    "https://a.example/b",
    "a:99999/b",
    "u:hidden@a.example/b",
  ])("%j is refused", (text) => expect(() => parseReference(text)).toThrow(/^(?!.*hidden).* is not the name of an image/));
});

describe.skipIf(!hasRegistry())("pinning at docker-registry", () => {
  let open: ImageRegistry;
  let digests: { single: string; latest: string };
  beforeAll(async () => {
    open = await startRegistry(folder);
    buildExampleImage(join(folder, "image.tar"));
    digests = await pushArchive(open, "team/web", join(folder, "image.tar"));
  }, 120_000);
  afterAll(() => open.close());

  it("gives the digest of a manifest, and of an index rather than one of its platforms", async () => {
    const name = `${open.host}/team/web`;
    expect(await pinImage(`${name}:single`, homeWith())).toBe(`${name}@${digests.single}`);
    expect(await pinImage(name, homeWith())).toBe(`${name}@${digests.latest}`);
    expect(await pinImage(`${name}:gone@${digests.single}`, homeWith())).toBe(`${name}@${digests.single}`);
    await expect(pinImage(`${name}:gone`, homeWith())).rejects.toMatchObject({ code: 3 });
  });

  it("logs in with what podman, docker or a credential helper has stored", async () => {
    const host = await guarded(withPassword(folder));
    const pin = (env: NodeJS.ProcessEnv) => pinImage(`${host}/team/web`, env);
    const wrong = { [host]: { auth: "YTpi" } };
    for (const env of [
      loggedIn(host),
      homeWith({ ".config/containers/auth.json": { auths: { ...wrong, [`${host}/team`]: { auth } } } }),
      homeWith({ ".docker/config.json": `\uFEFF{"auths":\r\n{"https://${host}/v1/": {"auth": "${auth}"}}}` }),
      homeWith({
        ".docker/config.json": { auths: { [host]: {} }, credsStore: "test" },
        "docker-credential-test": `#!/bin/sh\n[ "$1 $(cat)" = "get ${host}" ] && echo '{"Username":"reader","Secret":"${password}"}'`,
      }),
    ])
      expect(await pin(env)).toContain(digests.latest);
    await expect(pin(loggedIn(`${host}/tea`))).rejects.toThrow("needs a login");
    await expect(pin(homeWith({ ".docker/config.json": { auths: wrong } }))).rejects.toThrow("config.json is refused");
    await expect(pin(homeWith({ ".docker/config.json": "{" }))).rejects.toThrow("config.json is not JSON");
  });

  it("fetches a token for the registry's service and the repository", async () => {
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=tokens -keyout key -out issuer";
    execFileSync("openssl", request.split(" "), { cwd: folder, stdio: "ignore" });
    const rootcertbundle = join(folder, "issuer");
    const tokens = await serve(({ url = "", headers }, response) => {
      const query = new URLSearchParams(url.split("?")[1]);
      const [type, name, action] = query.get("scope")?.split(":") ?? [];
      const access = headers.authorization === `Basic ${auth}` ? [{ type, name, actions: [action] }] : [];
      void new SignJWT({ iss: "tokens", aud: query.get("service") ?? "", access })
        .setProtectedHeader({ alg: "ES256", x5c: [new X509Certificate(readFileSync(rootcertbundle)).raw.toString("base64")] })
        .setExpirationTime("1h")
        .sign(createPrivateKey(readFileSync(join(folder, "key"))))
        .then((token) => response.end(JSON.stringify({ token })));
    });
    const host = await guarded({ token: { realm: `http://${tokens}/t?a=b`, service: "a, b", issuer: "tokens", rootcertbundle } });
    expect(await pinImage(`${host}/team/web`, loggedIn(host))).toContain(digests.latest);
    await expect(pinImage(`${host}/team/web`, homeWith())).rejects.toThrow("needs a login");
  });
});

describe("pinning at other servers", () => {
  it("asks by HEAD, which Docker Hub does not count as a pull", async () => {
    const digest = `sha256:${"a".repeat(64)}`;
    const host = await serve(({ method, headers }, response) => {
      const statusOfHead = headers.authorization ? 200 : 401;
      const status = method === "GET" ? 429 : statusOfHead;
      const manifest = { "content-type": "application/vnd.oci.image.index.v1+json", "content-length": 900 };
      response.writeHead(status, status === 200 ? { ...manifest, "docker-content-digest": digest } : {}).end();
    });
    expect(await pinImage(`${host}/web`, loggedIn(host))).toBe(`${host}/web@${digest}`);
  });

  it.each([
    [405, {}],
    [200, { "content-type": "application/vnd.oci.image.index.v1+json", "docker-content-digest": "sha256:a b" }],
    [
      200,
      {
        "content-type": "application/vnd.docker.distribution.manifest.v1+json",
        "docker-content-digest": `sha256:${"a".repeat(64)}`,
      },
    ],
  ])("reads the manifest after a HEAD that ends in %i with %j", async (status, headers) => {
    const manifest = '{"schemaVersion":2}';
    const host = await serve(({ method }, response) =>
      method === "HEAD" ? response.writeHead(status, headers).end() : response.end(manifest),
    );
    expect(await pinImage(`${host}/web`, homeWith())).toBe(`${host}/web@sha256:${hash("sha256", manifest)}`);
  });

  it("follows a redirect to another origin without the login", async () => {
    const mirror = await serve(({ headers }, response) => response.end(headers.authorization ?? '{"schemaVersion":2}'));
    const host = await serve(({ headers }, response) =>
      response.writeHead(headers.authorization ? 307 : 401, { location: `http://${mirror}/` }).end(),
    );
    expect(await pinImage(`${host}/web`, loggedIn(host))).toContain("@sha256:");
  });

  it.each<[string, RequestListener]>([
    ["is not an image's manifest", (_, response) => response.end("<html>")],
    ["sent more than", (_, response) => response.end(Buffer.alloc(5 * 2 ** 20))],
    ["answered 302", (_, response) => response.writeHead(302, { location: "/" }).end()],
    ["does not answer", (_, response) => response.destroy()],
    ["without TLS", ({ headers }, response) => response.writeHead(302, { location: `ftp://${headers.host}/` }).end()],
  ])("fails with %j", async (message, listener) => {
    await expect(pinImage(`${await serve(listener)}/web`, homeWith())).rejects.toThrow(message);
  });
});
