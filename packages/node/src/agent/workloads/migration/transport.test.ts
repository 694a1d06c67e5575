import { createPublicKey, randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { PassThrough, type Duplex } from "node:stream";
import { buffer } from "node:stream/consumers";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { makeOwnKey, type OwnKey } from "../../../base/pki/self-signed.ts";
import { keyDigest } from "../../link/keys.ts";
import { carry, joinSockets } from "./carry.ts";
import { dialDirectly, listenDirectly, parsePorts, type Pairing } from "./transport.ts";

let [source, target, third] = [] as unknown as [OwnKey, OwnKey, OwnKey];
beforeAll(async () => void ([source, target, third] = await Promise.all([makeOwnKey("a"), makeOwnKey("b"), makeOwnKey("c")])));

const pairing = (own: OwnKey, peer: OwnKey, migration = "m1"): Pairing => ({
  ...own,
  migration,
  peerKey: keyDigest(createPublicKey(peer.publicKey)),
});

async function listen(ports = [0]) {
  const ending = new AbortController();
  const taken: [string, Duplex][] = [];
  onTestFinished(() => ending.abort());
  const port = await listenDirectly(pairing(target, source), "127.0.0.1", ports, (...one) => taken.push(one), ending.signal);
  const dial = (as: Pairing) => dialDirectly(as, { host: "127.0.0.1", port }, "memory", ending.signal);
  return { port, taken, dial, ending };
}

describe("a migration's port", () => {
  it("takes its source's bytes, and closes with the migration", async () => {
    const { taken, dial, ending } = await listen();
    const bytes = randomBytes(1_000_000);
    (await dial(pairing(source, target))).end(bytes);
    await expect.poll(() => taken.map(([purpose]) => purpose)).toEqual(["memory"]);
    expect((await buffer(taken[0]![1])).equals(bytes)).toBe(true);
    ending.abort();
    await expect(dial(pairing(source, target))).rejects.toThrow("aborted");
  });

  it("refuses another node, and the source with another migration", async () => {
    const { taken, dial } = await listen();
    await once((await dial(pairing(third, target))).resume(), "end").catch(() => undefined);
    await expect(dial(pairing(source, target, "m2"))).rejects.toThrow(/application protocol/);
    expect(taken).toEqual([]);
  });

  it("gets nothing from a source that expects another node there", async () => {
    await expect((await listen()).dial(pairing(source, third))).rejects.toThrow("another node answers there");
  });

  it("is 0 when the node's range is full, so that the source goes through members", async () => {
    expect((await listen([(await listen()).port])).port).toBe(0);
  });
});

describe("joined sockets", () => {
  async function socketPair(): Promise<readonly [Socket, Socket]> {
    const server = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const client = connect({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, allowHalfOpen: true });
    const [accepted] = (await once(server, "connection")) as [Socket];
    onTestFinished(() => void [server.close(), client.destroy(), accepted.destroy()]);
    return [client, accepted];
  }

  async function join(): Promise<readonly [Socket, Socket, Socket]> {
    const { taken, dial } = await listen();
    const [near, atSource] = await socketPair();
    const [atTarget, far] = await socketPair();
    joinSockets(atSource, await dial(pairing(source, target)));
    await expect.poll(() => taken).toHaveLength(1);
    joinSockets(atTarget, taken[0]![1]);
    return [near, far, atSource];
  }

  it("pass every byte both ways, up to the last", async () => {
    const [near, far] = await join();
    const there = randomBytes(8_000_001);
    const back = randomBytes(3_000_001);
    const read = (socket: Socket) => buffer(socket.iterator({ destroyOnReturn: false }));
    const received = Promise.all([read(far.end(back)), read(near.end(there))]);
    expect((await received).map((bytes, at) => bytes.equals(at === 0 ? there : back))).toEqual([true, true]);
  });

  it("read into one buffer on this version of Node, after what was read already", async () => {
    const { taken, dial } = await listen();
    const bytes = randomBytes(4_000_000);
    const out = new PassThrough();
    const near = await dial(pairing(source, target));
    near.write("first");
    await expect.poll(() => taken).toHaveLength(1);
    const far = taken[0]![1];
    const pieces = new Array<Buffer>();
    await once(far, "readable");
    carry(far, out);
    far.on("data", (piece: Buffer) => pieces.push(piece));
    near.end(bytes);
    expect([(await buffer(out)).equals(Buffer.concat([Buffer.from("first"), bytes])), pieces.length]).toEqual([true, 0]);
  });

  it("take no more than the far end reads, and end when that breaks", async () => {
    const [near, far, atSource] = await join();
    near.on("error", () => undefined).write(Buffer.alloc(2 ** 28));
    await once(far, "readable");
    await expect.poll(() => atSource.isPaused()).toBe(true);
    far.resetAndDestroy();
    await new Promise((resolve) => near.once("close", resolve));
    expect(atSource.bytesRead).toBeLessThan(2 ** 27);
  });
});

it("reads AETHER_MIGRATION_PORTS", () => {
  expect([undefined, "off", "4000", "4000-4002"].map((setting) => parsePorts(setting))).toEqual([
    [0],
    [],
    [4000],
    [4000, 4001, 4002],
  ]);
  for (const wrong of ["any", "0", "5-4", "1-65536"]) expect(() => parsePorts(wrong)).toThrow("write a range");
});
