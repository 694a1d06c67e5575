import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { freePort } from "../../../../testing/cluster-harness.ts";
import { relayCommands, type RelayPlan } from "./port-relay.ts";

async function startRelay(target: RelayPlan["target"], guest: (socket: Socket) => void, connectionsMax = 1_000) {
  const cwd = mkdtempSync(join(tmpdir(), "aether-relay-"));
  const from = await freePort();
  // As libslirp does, the forward has a backlog of 1. As Firecracker does, vsock ends both directions at the end of one.
  const server = createServer({ allowHalfOpen: "loopback" in target }, (socket) => guest(socket.on("error", () => undefined)));
  server.listen("vsock" in target ? { path: join(cwd, target.vsock) } : { host: target.loopback, port: from, backlog: 1 });
  const commands = relayCommands({ host: "127.0.0.1", forwards: [{ from, to: 80 }], target, connectionsMax });
  const shell = spawn("sh", ["-c", `${commands.join("\n")}\necho; wait`], { cwd, detached: true });
  onTestFinished(() => {
    process.kill(-shell.pid!, "SIGKILL");
    server.close();
    rmSync(cwd, { recursive: true });
  });
  await once(shell.stdout, "data");
  return () => connect({ host: "127.0.0.1", port: from, allowHalfOpen: true });
}

const afterHandshake = (serve: (socket: Socket) => void) => (socket: Socket) =>
  socket.once("data", (line) => (line.toString() === "CONNECT 80\n" ? serve(socket) : socket.destroy()));

it("carries a burst of connections to a forward, each with all its bytes and its end of input", async () => {
  const dial = await startRelay({ loopback: "127.0.0.2" }, (socket) => socket.pipe(socket));
  const sent = Array.from({ length: 50 }, (_, at) => Buffer.alloc(at === 0 ? 2 ** 23 : at * 1_000, at));
  const echoes = await Promise.all(sent.map((bytes) => buffer(dial().end(bytes))));
  expect(echoes.map((bytes, at) => bytes.equals(sent[at]!))).not.toContain(false);
});

it("a client that half-closes gets its answer through vsock, with a greeting that came with the handshake", async () => {
  const answer = (socket: Socket): void => {
    socket.write("OK 1024\nhello ");
    socket.once("data", (asked) => setTimeout(() => socket.end(asked), 200));
  };
  const dial = await startRelay({ vsock: "vsock", lingerMs: 60_000 }, afterHandshake(answer));
  expect(await text(dial().end("you"))).toBe("hello you");
});

it.each(["", "bytes"])("the guest learns of a client's end after %j, once it is silent", async (sent) => {
  const dial = await startRelay(
    { vsock: "vsock", lingerMs: 50 },
    afterHandshake((socket) => socket.write("OK 1024\n")),
  );
  expect(await text(dial().end(sent))).toBe("");
});

it("a port at which the guest does not listen closes", async () => {
  const dial = await startRelay({ vsock: "vsock", lingerMs: 60_000 }, (socket) => socket.destroy());
  expect(await text(dial())).toBe("");
});

it("at the limit a new client is turned away, unless another has ended its input", async () => {
  const greet = afterHandshake((socket) => socket.write("OK 1024\nhello"));
  const dial = await startRelay({ vsock: "vsock", lingerMs: 600_000 }, greet, 1);
  const isServed = (client: Socket) => new Promise((resolve) => client.once("data", resolve).once("end", resolve)).then(Boolean);
  const first = dial();
  expect([await isServed(first), await isServed(dial())]).toEqual([true, false]);
  first.end();
  await expect.poll(() => isServed(dial())).toBe(true);
});
