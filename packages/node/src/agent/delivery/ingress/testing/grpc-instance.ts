/** An instance that speaks gRPC, after PROTOCOL-HTTP2.md of gRPC. */
import { once } from "node:events";
import { createServer, type ClientHttp2Session, type Http2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import type { Instance } from "@aether/core/internal/delivery/routing/spec";

export const shopProto = `syntax = "proto3";
message Text { string text = 1; }
service Shop {
  rpc Who(Text) returns (Text);
  rpc Refuse(Text) returns (Text);
  rpc Break(Text) returns (stream Text);
  rpc Hang(Text) returns (Text);
  rpc Chat(stream Text) returns (stream Text);
}`;

function framed(text: string): Buffer {
  const message = Buffer.from([0x0a, text.length, ...Buffer.from(text)]);
  return Buffer.from([0, 0, 0, 0, message.length, ...message]);
}

/**
 * Refuse has the status that its text names in its only header, and Break in a trailer after many messages. Chat echoes.
 * Watch sends one message, and joins those that hang.
 */
export async function startGrpcInstance(id: string): Promise<Instance & { readonly hung: ServerHttp2Stream[]; kill(): void }> {
  const sessions = new Set<Http2Session>();
  const hung = new Array<ServerHttp2Stream>();
  const server = createServer().on("session", (session) => sessions.add(session));
  server.on("stream", (stream: ServerHttp2Stream, { ":path": path }) => {
    const head = { ":status": 200, "content-type": "application/grpc" };
    const begin = (status: string): ServerHttp2Stream => {
      stream.respond(head, { waitForTrailers: true });
      return stream.on("wantTrailers", () => stream.sendTrailers({ "x-first": "1", "grpc-status": status, "x-last": "13" }));
    };
    stream.on("error", () => undefined);
    if (path === "/Shop/Chat") return void stream.pipe(begin("0"));
    const sent: Buffer[] = [];
    stream.on("data", (part: Buffer) => sent.push(part));
    stream.on("end", () => {
      const text = Buffer.concat(sent).subarray(7).toString();
      if (path === "/Shop/Hang") hung.push(stream);
      else if (path === "/Shop/Watch") begin("0").write(framed(id), () => hung.push(stream));
      else if (path === "/Shop/Refuse") stream.respond({ ...head, "grpc-status": text }, { endStream: true });
      else if (path === "/Shop/Break")
        begin(text).end(Buffer.concat(Array.from({ length: 1_000 }, () => framed(id.repeat(100)))));
      else begin("0").end(framed(id));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const kill = (): void => {
    server.close();
    for (const session of sessions) session.destroy();
  };
  return { id, host: "127.0.0.1", port: (server.address() as AddressInfo).port, hung, kill };
}

/** One call of the host rpc.test. Resolves with the status in its trailer. */
export function callGrpc(session: ClientHttp2Session, method: string, text: string, signal?: AbortSignal): Promise<string> {
  const head = { ":method": "POST", ":path": `/Shop/${method}`, ":authority": "rpc.test", "content-type": "application/grpc" };
  return new Promise((resolve) => {
    const stream = session.request(head, signal && { signal }).on("error", () => undefined);
    stream.on("trailers", (trailers) => resolve(String(trailers["grpc-status"]))).on("close", () => resolve("none"));
    stream.resume().end(framed(text));
  });
}
