/** Carries TCP from the node's ports to a machine whose engine cannot. It runs beside the engine, so it outlives the agent. */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";

export interface RelayPlan {
  readonly host: string;
  readonly forwards: readonly { readonly from: number; readonly to: number }[];
  /** QEMU's forwards, with the node's port numbers at a loopback address; or Firecracker's vsock, with the guest's. */
  readonly target: { readonly loopback: string } | { readonly vsock: string; readonly lingerMs: number };
  readonly connectionsMax: number;
}

const script = `const net = require("net");
const { host, forwards, target, connectionsMax } = JSON.parse(process.argv[1]);
const [open, lingering] = [new Set(), new Set()];

// libslirp listens with a backlog of 1, and Linux repeats a dropped SYN only after a second. So one dials at a time, and soon again.
let turn = Promise.resolve();
const dial = (client, address) => turn = turn.then(async () => {
  while (!client.destroyed) {
    const guest = net.connect({ ...address, allowHalfOpen: true, noDelay: true });
    let timer;
    const outcome = await new Promise((resolve) => {
      guest.once("connect", resolve).on("error", ({ code }) => resolve(code));
      timer = setTimeout(() => setImmediate(resolve, "EAGAIN"), 5);
    });
    clearTimeout(timer);
    if (outcome === undefined) return guest;
    guest.destroy();
    if (outcome !== "EAGAIN") return;
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
});

// Firecracker's docs/vsock.md: the answer is one line, or the end of the connection.
function joinVsock(client, guest, port) {
  guest.write("CONNECT " + port + "\\n");
  guest.on("readable", function skipLine() {
    for (let byte; (byte = guest.read(1)) !== null; ) {
      if (byte[0] !== 10) continue;
      guest.off("readable", skipLine).pipe(client);
      // Firecracker ends both directions at the end of one, so the answer gets time first.
      const linger = () => {
        const timer = setTimeout(() => guest.end(), target.lingerMs);
        guest.on("data", () => timer.refresh()).on("close", () => clearTimeout(timer));
        if (open.has(client)) lingering.add(client);
      };
      if (client.readableEnded) return linger();
      return void client.on("end", linger).pipe(guest, { end: false });
    }
  });
  guest.on("end", () => client.end(() => guest.destroy()));
}

async function serve(client, { from, to }) {
  const close = (one) => (open.delete(one), lingering.delete(one), one.destroy());
  client.on("error", () => {}).on("close", () => close(client));
  if (open.size >= connectionsMax) close(lingering.values().next().value ?? client);
  if (client.destroyed) return;
  open.add(client);
  const guest = await dial(client, target.vsock ? { path: target.vsock } : { host: target.loopback, port: from });
  if (guest === undefined || client.destroyed) return guest?.destroy(), close(client);
  // After an orderly end the other side may still have bytes to write.
  client.on("close", () => guest.writableEnded || guest.destroy());
  guest.on("close", (hasFailed) => (hasFailed ? close(client) : client.destroySoon()));
  if (target.vsock) joinVsock(client, guest, to);
  else client.pipe(guest).pipe(client);
}

Promise.all(forwards.map((forward) => new Promise((resolve, reject) =>
  net.createServer({ allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 60000 }, (client) => serve(client, forward))
    .on("error", reject).listen({ host, port: forward.from, backlog: 1024 }, resolve),
))).then(
  () => require("fs").writeFileSync("relay-ready", ""),
  ({ message }) => (console.error("aether: cannot forward a port: " + message), process.exit(1)),
);`;

/** For `before` of a plan. A machine ends with its relay, so that its restart policy brings both back. */
export function relayCommands(plan: RelayPlan): string[] {
  if (plan.forwards.length === 0) return [];
  const relay = [process.execPath, "--max-semi-space-size=1", "-e", script, JSON.stringify(plan)];
  return [
    `rm -f relay-ready
{ ${relay.map(quoted).join(" ")}; kill $$; } &
until [ -e relay-ready ]; do sleep 0.02; done`,
  ];
}
