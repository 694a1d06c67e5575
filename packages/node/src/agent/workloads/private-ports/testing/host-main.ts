/**
 * What the hosts of `site.ts` run. `serve PORT…` echoes over TCP and UDP until its input ends. `try tcp:HOST:PORT…` prints the targets
 * that echo. `sources HOST…` prints the addresses from which a node would call these other nodes.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, isIPv6 } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const waitMs = 1_500;
const [verb, ...words] = process.argv.slice(2);

async function serve(port: number): Promise<void> {
  const server = createServer((socket) => socket.on("error", () => undefined).pipe(socket)).listen(port);
  const socket = createSocket("udp6").bind(port);
  socket.on("message", (message, from) => socket.send(message, from.port, from.address));
  await Promise.all([once(server, "listening"), once(socket, "listening")]);
}

async function echoes(target: string): Promise<boolean> {
  const [, protocol, host = "", port] = /^(\w+):(.*):(\d+)$/.exec(target) ?? [];
  let answer: Promise<unknown>;
  if (protocol === "tcp") {
    const socket = connect(Number(port), host);
    socket.write("hello");
    answer = once(socket, "data");
  } else {
    const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
    await once(socket.bind(), "listening");
    socket.setBroadcast(true);
    socket.send("hello", Number(port), host);
    answer = once(socket, "message");
  }
  const hasAnswered = answer.then(() => true).catch(() => false);
  // After a stall of this process, timers fire before sockets are read. The second wait lets an answer that has arrived count.
  const timeout = sleep(waitMs).then(() => sleep(100, false));
  return Promise.race([hasAnswered, timeout]);
}

if (verb === "serve") {
  await Promise.all(words.map(Number).map(serve));
  process.stdout.write("listening\n");
  await once(process.stdin.resume(), "end");
} else if (verb === "sources") {
  const nodes = new (await import("../node-addresses.ts")).KnownNodes();
  nodes.take({ whole: true, things: Object.fromEntries(words.map((host) => [`agent/${host}`, { host }])), removed: [] });
  process.stdout.write(JSON.stringify(await nodes.findSources("a1")));
} else {
  const results = await Promise.all(words.map(echoes));
  process.stdout.write(JSON.stringify(words.filter((_, index) => results[index])));
}
process.exit(0);
