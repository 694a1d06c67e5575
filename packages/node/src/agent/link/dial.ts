/** An agent's connections: TLS first, then a check of the server, and only then the websocket. */
import type { KeyObject } from "node:crypto";
import { connect, createSecureContext, type SecureContext, type TLSSocket } from "node:tls";
import { agentAddressOf, sessionAlpn, sessionPath } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { memberFrameBytesMax, type Link } from "@aether/core/internal/cluster/agent-protocol/frames";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { WebSocket } from "ws";
import { unmasked } from "../../host/unmasked.ts";
import { clusterOfMember, parsePublicKeys } from "./keys.ts";
import type { AgentIdentity, DialEvents } from "../ports.ts";

/** The id of the server's cluster, or why it is not believed. */
export type ServerCheck = (socket: TLSSocket) => string | Error;

/** With `stream`, the websocket is not the agent's session. It is opened at that path, and handed to `take` before it is open. */
interface LinkEvents extends DialEvents {
  readonly stream?: { readonly path: string; take(websocket: WebSocket): void };
}

const streamDialMs = 5_000;
/** The reason with which a link closes when the server is a member, but does not speak the agents' protocol there. `makeDial` tests for it. */
const wrongPortReason = "this is not the member's port for agents";

/** Makes the function that dials members with this private key. If an address is a member's API port, it redials at the port for agents. */
export function makeDial(key: string): (address: string, identity: AgentIdentity, events: LinkEvents) => Link {
  let parsed: { readonly cert: string; readonly context: SecureContext; readonly caKeys: readonly KeyObject[] } | undefined;
  return (address, { ca, certificate: cert }, events) => {
    // The TLS context is made again only when the certificate has changed. An empty `ca` keeps the system's authorities from being loaded,
    // and the CA from being sent along.
    if (parsed?.cert !== cert)
      parsed = {
        cert,
        context: createSecureContext({ ca: [], cert, key, minVersion: "TLSv1.3" }),
        caKeys: parsePublicKeys(ca),
      };
    const { context, caKeys } = parsed;
    const check: ServerCheck = (socket) => {
      const shown = socket.getPeerX509Certificate();
      return (shown && clusterOfMember(shown, ...caKeys)) ?? new Error("the server is no member of this cluster");
    };
    const onClose = (why: string): void => {
      if (why === wrongPortReason) link = openLink(agentAddressOf(address), context, check, events);
      else events.onClose(why);
    };
    let link = openLink(address, context, check, { ...events, onClose });
    return { send: (text) => link.send(text), close: () => link.close() };
  };
}

/** A stream's websocket at a member of the agent's own cluster. It is paused, so that no frame comes before its reader. */
export function dialStream(
  dial: ReturnType<typeof makeDial>,
  address: string,
  identity: AgentIdentity,
  path: string,
): Promise<WebSocket> {
  return new Promise((resolve, reject) => {
    let websocket: WebSocket;
    const onClose = (why: string): void => {
      link.close();
      reject(new Error(`cannot dial ${address}: ${why}`));
    };
    const timer = setTimeout(onClose, streamDialMs, "it does not answer").unref();
    const onOpen = (clusterId: string): void => {
      clearTimeout(timer);
      if (clusterId !== identity.clusterId) return onClose("it is of another cluster");
      websocket.pause();
      resolve(websocket);
    };
    const link = dial(address, identity, {
      stream: { path, take: (made) => (websocket = made) },
      onOpen,
      onClose,
      onFrame: () => undefined,
    });
  });
}

/** Connects to one address. Nothing is sent before `check` has accepted the server. Failures arrive as `events.onClose`. */
export function openLink(address: string, secureContext: SecureContext, check: ServerCheck, events: LinkEvents): Link {
  const { host, port } = parseAddress(address) ?? { host: "invalid", port: 1 };
  // `check` replaces OpenSSL's verdict, which would go by this machine's clock. "http/1.1" lets a member's API port show who it is.
  const socket = connect({ host, port, secureContext, rejectUnauthorized: false, ALPNProtocols: [sessionAlpn, "http/1.1"] });
  let websocket: WebSocket | undefined;
  let open = true;
  const close = (): void => {
    open = false;
    socket.destroy();
  };
  const fail = (why: string): void => {
    if (!open) return;
    close();
    events.onClose(why);
  };
  // Once there is a websocket, it reports the socket's errors.
  socket.on("error", (error: NodeJS.ErrnoException) => websocket === undefined && fail(explainError(error)));
  socket.once("secureConnect", () => {
    const clusterId = check(socket);
    if (clusterId instanceof Error) return fail(clusterId.message);
    if (socket.alpnProtocol !== sessionAlpn) return fail(wrongPortReason);
    socket.setNoDelay();
    websocket = new WebSocket(`wss://member${events.stream?.path ?? sessionPath}`, {
      createConnection: () => socket,
      ...unmasked,
      perMessageDeflate: false,
      maxPayload: memberFrameBytesMax,
    });
    websocket.on("open", () => open && events.onOpen(clusterId));
    events.stream?.take(websocket);
    websocket.on("message", (data: Buffer, isBinary) => open && !isBinary && events.onFrame(data.toString()));
    websocket.on("error", (error) => fail(explainError(error)));
    websocket.on("close", () => fail("the member closed the connection"));
  });
  return { send: (text) => websocket?.readyState === WebSocket.OPEN && websocket.send(text), close };
}

const causes: Readonly<Record<string, string>> = {
  ECONNREFUSED: "nothing listens there",
  ECONNRESET: "the connection was reset",
  ENOTFOUND: "the host name is unknown",
  EAI_AGAIN: "the host name cannot be looked up",
  EHOSTUNREACH: "there is no route to the host",
  ENETUNREACH: "there is no route to the host",
};

const explainError = ({ code = "", message }: NodeJS.ErrnoException): string =>
  causes[code] ?? (code.startsWith("ERR_SSL") ? `the TLS handshake failed (${code})` : message);
