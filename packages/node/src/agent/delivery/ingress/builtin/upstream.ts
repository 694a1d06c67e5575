/** The built-in proxy's connections to instances, for requests. */
import { Agent, type ClientRequestArgs } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { isIP, Socket, type TcpNetConnectOpts } from "node:net";
import type { Target } from "./pool.ts";

type Done = (error?: Error | null) => void;

/**
 * An instance may answer and close before it has read the body (RFC 9112, 9.5). Node would destroy the socket at the write that fails,
 * with that answer unread. Here the write stays pending, and reading ends the request: with the answer, or with the same failure.
 */
class ListeningSocket extends Socket {
  override _write(chunk: unknown, encoding: BufferEncoding, done: Done): void {
    super._write(chunk, encoding, unlessClosed(done));
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: Done): void {
    super._writev?.(chunks, unlessClosed(done));
  }
}

const unlessClosed =
  (done: Done): Done =>
  (error) => {
    const { code } = (error ?? {}) as NodeJS.ErrnoException;
    if (code !== "EPIPE" && code !== "ECONNRESET") done(error);
  };

class Upstream extends Agent {
  override createConnection(options: ClientRequestArgs): Socket {
    return new ListeningSocket().setNoDelay().connect(options as TcpNetConnectOpts);
  }
}

/** Closes idle connections before the instance would: a Node.js server does so after 5 s. */
export const upstream = new Upstream({ keepAlive: true, timeout: 2_000 });
export const tlsUpstream = new HttpsAgent({ keepAlive: true, timeout: 2_000 });

export const dialOptions = ({ host, port, localAddress }: Pick<Target, "host" | "port" | "localAddress">) => ({
  host,
  port,
  ...(localAddress !== undefined && { localAddress }),
});

/** An instance has no name that a certificate could prove, so any certificate is accepted. SNI takes no IP address (RFC 6066, 3). */
export const tlsOptions = (name = "") => ({
  rejectUnauthorized: false,
  servername: /^[\w.-]{1,253}$/.test(name) && isIP(name) === 0 ? name : "",
});
