/** The authorization code flow with PKCE and a loopback redirect (RFC 8252). The member redeems the code. */
import { spawn } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Issued } from "@aether/core/internal/identity/login/protocol";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { tooLate, type Attempt } from "./attempt.ts";

export async function logInByBrowser({ ask, request, shell, withinMs }: Attempt, wantedPort: number): Promise<Issued> {
  const server = createServer();
  await once(server.listen(wantedPort, "127.0.0.1"), "listening").catch((error: NodeJS.ErrnoException) => {
    throw new Failure(exit.failed, `cannot listen on 127.0.0.1:${wantedPort}: ${error.code}`, "choose another --port");
  });
  let page: ServerResponse | undefined;
  let outcome = "The login failed. Your terminal says why.";
  try {
    const { port } = server.address() as AddressInfo;
    const verifier = randomBytes(32).toString("base64url");
    const state = randomBytes(16).toString("base64url");
    const challenge = hash("sha256", verifier, "base64url");
    const { url, issuer } = await ask("browser", { publicKey: request.publicKey, port, challenge, state });
    shell.err(`log in with your browser; if it does not open, go to\n\n  ${printable(url)}\n\n`);
    openBrowser(url, shell.env);
    const redirect = await redirectTo(server, state, withinMs);
    page = redirect.page;
    const issued = await ask("certificate", {
      ...request,
      proof: { code: extractAuthorizationCode(redirect.query, issuer), verifier, port },
    });
    if ("pending" in issued) throw new Failure(exit.failed, "the provider has not finished the login", "run aether login again");
    outcome = "You are logged in to Aether, and can close this page.";
    return issued;
  } finally {
    if (page?.destroyed === false) await once(page.writeHead(200, pageHeaders).end(`${outcome}\n`), "close");
    server.close().closeAllConnections();
  }
}

const pageHeaders = { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" };

/** Any program or web page can call the port. Only a request with this login's `state` counts. */
function redirectTo(server: Server, state: string, withinMs: number): Promise<{ query: URLSearchParams; page: ServerResponse }> {
  return new Promise((resolve, fail) => {
    const timer = setTimeout(() => fail(tooLate()), withinMs);
    server.on("request", (request, page) => {
      const url = URL.parse(request.url ?? "", "http://127.0.0.1");
      if (url?.pathname !== "/callback" || url.searchParams.get("state") !== state)
        return void page.writeHead(404, pageHeaders).end("This is not the login that your terminal waits for.\n");
      clearTimeout(timer);
      resolve({ query: url.searchParams, page });
    });
  });
}

function extractAuthorizationCode(query: URLSearchParams, issuer: string): string {
  // RFC 9207: an `iss` parameter must name the expected provider, which prevents mix-up attacks.
  if (query.has("iss") && query.get("iss") !== issuer) throw new Failure(exit.failed, "the answer is from another provider", "");
  const code = query.get("code");
  if (code !== null) return code;
  const why = [query.get("error") ?? "it sent no code", query.get("error_description") ?? []].flat().join(": ");
  const hint = query.get("error") === "access_denied" ? "run aether login again" : "tell an operator: aether operator oidc check";
  throw new Failure(exit.failed, `the provider refused the login: ${printable(why.slice(0, 300))}`, hint);
}

/** Whether a browser that this command starts would appear before the person. */
export function hasBrowser(env: Shell["env"]): boolean {
  const isSet = (...names: string[]): boolean => names.some((name) => (env[name] ?? "") !== "");
  return (
    isSet("BROWSER", "DISPLAY", "WAYLAND_DISPLAY") || (["darwin", "win32"].includes(process.platform) && !isSet("SSH_CONNECTION"))
  );
}

/** No shell sees the URL. A failure does no harm: the URL was printed. */
export function openBrowser(url: string, env: Shell["env"]): void {
  if (!hasBrowser(env) || !/^https?:\/\//.test(url)) return;
  const usual: Partial<Record<NodeJS.Platform, string[]>> = {
    darwin: ["open"],
    win32: ["rundll32", "url.dll,FileProtocolHandler"],
  };
  const [program = "xdg-open", ...words] =
    (env["BROWSER"] ?? "") === "" ? (usual[process.platform] ?? []) : [env["BROWSER"] ?? ""];
  spawn(program, [...words, url], { stdio: "ignore", detached: true })
    .on("error", () => undefined)
    .unref();
}
