/** Serves the console's page on loopback, and carries the RFB bytes of the one browser tab that has used the link. */
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { extname } from "node:path";
import { linkMs } from "@aether/core/internal/identity/dashboard-login/protocol";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { channels } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { createWebSocketStream, WebSocketServer, type WebSocket } from "ws";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Stream } from "../exec/stream.ts";
import { bundlePage } from "./bundle.ts";

/** The page shows the reason, and after the first code connects again. */
const closeCodes = { again: 4_000, refused: 4_001 };
/** RFC 6455 allows 123 bytes. */
const reasonCharsMax = 120;
const types: Readonly<Record<string, string>> = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" };
const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; frame-ancestors 'none'";

/** `open` is called for each connection of the page. */
export async function serveConsole(port: number, open: () => Promise<Stream>): Promise<{ url: string; close: () => void }> {
  const { texts } = await bundlePage();
  const link = new Link();
  const sockets = new WebSocketServer({ noServer: true, maxPayload: 2 ** 20 });
  const server = createServer({ noDelay: true }, ({ url = "" }, response) => sendFile(texts, url, response));
  server.maxConnections = 64;
  server.on("upgrade", (request, socket, head) => {
    const query = new URLSearchParams(request.url?.replace(/^\/screen\?/, ""));
    if (link.admits(query.get("code") ?? "", query.get("token") ?? ""))
      sockets.handleUpgrade(request, socket, head, (browser) => void carry(browser, open));
    else socket.on("error", () => undefined).end("HTTP/1.1 401 Unauthorized\r\n\r\n", () => socket.destroy());
  });
  await once(server.listen(port, "127.0.0.1"), "listening").catch((error: NodeJS.ErrnoException) => {
    throw new Failure(exit.failed, `cannot listen on 127.0.0.1:${port}: ${error.code}`, "choose another --port");
  });
  const close = (): void => {
    for (const browser of sockets.clients) browser.terminate();
    server.close().closeAllConnections();
  };
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/#code=${link.code}`, close };
}

/** Other users of this computer can reach the port, and see the browser's command line. So the code works only once. */
class Link {
  readonly code = randomBytes(16).toString("base64url");
  readonly #expires = Date.now() + linkMs;
  #tokenDigest: string | undefined;

  /** Digests are compared, so the time of a comparison tells nothing. */
  admits(code: string, token: string): boolean {
    const isValid = hash("sha256", code) === hash("sha256", this.code) && Date.now() < this.#expires;
    if (isValid && token.length >= 16) this.#tokenDigest ??= hash("sha256", token);
    return hash("sha256", token) === this.#tokenDigest;
  }
}

function sendFile(texts: Readonly<Record<string, string>>, url: string, response: ServerResponse): void {
  const name = url === "/" ? "index.html" : url.slice(1);
  if (!Object.hasOwn(texts, name)) return void response.writeHead(404).end();
  const headers = { "Content-Type": `${types[extname(name)]}; charset=utf-8`, "Content-Security-Policy": policy };
  response.writeHead(200, { ...headers, "Cache-Control": "no-store" }).end(texts[name]);
}

async function carry(browser: WebSocket, open: () => Promise<Stream>): Promise<void> {
  const bytes = createWebSocketStream(browser).on("error", () => undefined);
  const close = (code: number, reason: string): void =>
    browser.close(code, reason.replaceAll(/[^ -~]/g, "?").slice(0, reasonCharsMax));
  try {
    const { end, stdout, exited } = await open();
    // However the tab goes, the node must get the end of the input, which closes its connection to the screen.
    void end.transmit(channels.stdin, bytes).catch(() => end.transmit(channels.stdin, []));
    void pass(stdout, browser);
    await exited;
    close(closeCodes.again, "The machine has stopped or moved");
  } catch (error) {
    const isRefused = error instanceof Failure && ["forbidden", "unauthenticated", "not_found"].includes(error.reason ?? "");
    close(isRefused ? closeCodes.refused : closeCodes.again, errorText(error));
  }
}

/** It reads on after the tab has gone, because the stream's last frame comes after all output. */
async function pass(output: AsyncIterable<Buffer>, browser: WebSocket): Promise<void> {
  for await (const chunk of output) await new Promise((sent) => browser.send(chunk, sent));
}
