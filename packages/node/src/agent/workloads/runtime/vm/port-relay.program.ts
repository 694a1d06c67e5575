/**
 * Carries TCP from the node's ports to a machine. Its argument is the plan as JSON. It makes the file `relay-ready` once all ports listen.
 */
import type { NetConnectOpts, Socket } from "node:net";
import type { RelayPlan } from "./port-relay.ts";

type Forward = RelayPlan["forwards"][number];

const fs = process.getBuiltinModule("node:fs");
const net = process.getBuiltinModule("node:net");
const { setTimeout: sleep } = process.getBuiltinModule("node:timers/promises");
const { host, forwards, target, connectionsMax } = JSON.parse(process.argv[1]!) as RelayPlan;

const open = new Set<Socket>();
/** Clients that have sent all, and may still get an answer. At the limit the oldest makes room. */
const lingering = new Set<Socket>();
let lastDial: Promise<Socket | undefined> = Promise.resolve(undefined);

Promise.all(forwards.map(listen)).then(
  () => fs.writeFileSync("relay-ready", ""),
  ({ message }: Error) => {
    console.error(`aether: cannot forward a port: ${message}`);
    process.exit(1);
  },
);

function listen(forward: Forward): Promise<void> {
  const options = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 };
  const server = net.createServer(options, (client) => void serve(client, forward));
  return new Promise((resolve, reject) =>
    server.on("error", reject).listen({ host, port: forward.from, backlog: 1024 }, resolve),
  );
}

async function serve(client: Socket, { from, to }: Forward): Promise<void> {
  client.on("error", () => undefined).on("close", () => close(client));
  if (open.size >= connectionsMax) close(lingering.values().next().value ?? client);
  if (client.destroyed) return;
  open.add(client);
  const address = "vsock" in target ? { path: target.vsock } : { host: target.loopback, port: from };
  // libslirp listens with a backlog of 1, so one client dials at a time.
  lastDial = lastDial.then(() => dial(client, address));
  const guest = await lastDial;
  if (guest === undefined || client.destroyed) {
    guest?.destroy();
    return close(client);
  }
  // After an orderly end the other side may still have bytes to write.
  client.on("close", () => guest.writableEnded || guest.destroy());
  guest.on("close", (hasFailed) => (hasFailed ? close(client) : client.destroySoon()));
  if ("vsock" in target) joinVsock(client, guest, to, target.lingerMs);
  else client.pipe(guest).pipe(client);
}

function close(client: Socket): void {
  open.delete(client);
  lingering.delete(client);
  client.destroy();
}

/** Linux repeats a dropped SYN only after a second, so this dials again after a few milliseconds. */
async function dial(client: Socket, address: NetConnectOpts): Promise<Socket | undefined> {
  while (!client.destroyed) {
    const guest = net.connect({ ...address, allowHalfOpen: true, noDelay: true });
    let timer: NodeJS.Timeout | undefined;
    const outcome = await new Promise<string | undefined>((resolve) => {
      guest.once("connect", () => resolve("connected")).on("error", ({ code }: NodeJS.ErrnoException) => resolve(code));
      timer = setTimeout(() => setImmediate(resolve, "EAGAIN"), 5);
    });
    clearTimeout(timer);
    if (outcome === "connected") return guest;
    guest.destroy();
    if (outcome !== "EAGAIN") break;
    await sleep(1);
  }
  return undefined;
}

/** Firecracker's docs/vsock.md: the answer is one line, or the end of the connection. */
function joinVsock(client: Socket, guest: Socket, port: number, lingerMs: number): void {
  // Firecracker ends both directions at the end of one, so the answer gets time first.
  const linger = (): void => {
    const timer = setTimeout(() => guest.end(), lingerMs);
    guest.on("data", () => timer.refresh()).on("close", () => clearTimeout(timer));
    if (open.has(client)) lingering.add(client);
  };
  guest.write(`CONNECT ${port}\n`);
  guest.on("readable", function skipLine() {
    for (let byte: Buffer | null = guest.read(1); byte !== null; byte = guest.read(1)) {
      if (byte.toString() !== "\n") continue;
      guest.off("readable", skipLine).pipe(client);
      if (client.readableEnded) linger();
      else client.on("end", linger).pipe(guest, { end: false });
      return;
    }
  });
  guest.on("end", () => client.end(() => guest.destroy()));
}
