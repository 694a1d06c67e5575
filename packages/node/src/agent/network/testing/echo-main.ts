/**
 * What the hosts and instances of `site.ts` run. `serve PORT…` answers each line, over TCP and UDP, with the caller's address.
 * `call SOURCE tcp:HOST:PORT…` prints each target's outcome; for UDP the source may have a port.
 * `hold HOST PORT` calls again and again on one connection, until that ends.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, isIPv6 } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const waitMs = 1_500;
const [verb, ...words] = process.argv.slice(2);

/** A port with a 6 in front, as in "6:80", is served over IPv6. With "53@ADDRESS", datagrams are answered from that address. */
async function serve(word: string): Promise<void> {
  const isVersion6 = word.startsWith("6:");
  const [number, address] = word.replace("6:", "").split("@");
  const port = Number(number);
  const server = createServer((socket) => {
    socket.on("error", () => undefined).on("data", () => socket.write(socket.remoteAddress ?? ""));
  });
  const socket = createSocket(isVersion6 ? "udp6" : "udp4");
  socket.on("message", (_message, from) => socket.send(from.address, from.port, from.address));
  await Promise.all([
    once(server.listen(port, isVersion6 ? "::" : "0.0.0.0"), "listening"),
    once(socket.bind(port, address), "listening"),
  ]);
}

async function ask(source: string, target: string): Promise<unknown> {
  const [, protocol, host = "", port] = /^(\w+):(.*):(\d+)$/.exec(target) ?? [];
  const isVersion6 = isIPv6(host);
  if (protocol === "tcp") {
    const socket = connect({ host, port: Number(port), localAddress: isVersion6 ? "::" : source });
    socket.write("hello");
    return (await once(socket, "data"))[0];
  }
  const socket = createSocket(isVersion6 ? "udp6" : "udp4");
  const [address, sourcePort = 0] = isVersion6 ? ["::"] : source.split(":");
  await once(socket.bind(Number(sourcePort), address), "listening");
  socket.connect(Number(port), host, () => socket.send("hello"));
  return (await once(socket, "message"))[0];
}

/** The address that the callee saw, "refused", or "silent". */
function call(source: string, target: string): Promise<string> {
  const answer = ask(source, target).then(String, () => "refused");
  // After a stall of this process, timers fire before sockets are read. The second wait lets an answer that has arrived count.
  const timeout = sleep(waitMs).then(() => sleep(100, "silent"));
  return Promise.race([answer, timeout]);
}

if (verb === "serve") {
  await Promise.all(words.map(serve));
  process.stdout.write("listening\n");
  await once(process.stdin.resume(), "end");
} else if (verb === "hold") {
  const socket = connect(Number(words[1]), words[0]);
  setInterval(() => socket.write("hello"), 50);
  await once(socket, "data");
  process.stdout.write("connected\n");
  await once(socket.resume(), "close").catch(() => undefined);
} else {
  const [source = "", ...targets] = words;
  process.stdout.write(JSON.stringify(await Promise.all(targets.map((target) => call(source, target)))));
}
process.exit(0);
