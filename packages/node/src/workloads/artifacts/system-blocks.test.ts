import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { blockBytes } from "@aether/core/internal/metal/system-artifact/manifest";
import { expect, it, onTestFinished } from "vitest";
import { ArtifactFolder } from "../../agent/workloads/artifacts/folder.ts";
import { packSystem } from "../../host/system-artifact/pack.ts";
import { SystemBlocks } from "./system-blocks.ts";

const root = randomBytes(16 * blockBytes);

async function setUp(change = (artifact: Buffer): Buffer => artifact) {
  const dir = mkdtempSync(join(tmpdir(), "aether-blocks-"));
  const folder = new ArtifactFolder(dir);
  const stopping = new AbortController();
  mkdirSync(folder.path);
  writeFileSync(join(dir, "root.ext4"), root);
  writeFileSync(join(dir, "boot.efi"), "boot");
  const artifact = change(readFileSync(await packSystem(dir, { kernel: "6.1", builtAt: "2026-01-01T00:00:00Z", trial: true })));
  const digest = digestOf(artifact);
  writeFileSync(folder.fileOf(digest), artifact);
  const systems = new SystemBlocks({ folder, signal: stopping.signal, recheck: () => undefined });
  const server = createServer((req, res) => void systems.send(digest, req.url?.slice(1) ?? "", req, res)).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => {
    stopping.abort();
    server.close().closeAllConnections();
    rmSync(dir, { recursive: true });
  });
  const ask = async (entry: string, body = Buffer.alloc(0)): Promise<Response> => {
    for (let tries = 1; ; tries++) {
      const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${entry}`, {
        method: "POST",
        body,
      });
      if (response.status !== 429 || tries === 10) return response;
    }
  };
  const refusal = async (entry: string, body?: Buffer<ArrayBuffer>): Promise<string> => {
    const response = await ask(entry, body);
    return `${response.status} ${((await response.json()) as { message: string }).message}`;
  };
  return { folder, file: folder.fileOf(digest), artifact, ask, refusal };
}

const edited = (from: string | RegExp, to: string) => (artifact: Buffer) =>
  Buffer.from(artifact.toString("latin1").replace(from, to), "latin1");

it("a member sends the blocks whose bits are set, and leaves no unpacked file", async () => {
  const { ask, folder, refusal } = await setUp();
  const frame = Buffer.from(await (await ask("root", Buffer.from([0b110, 0b1000_0000, 255]))).arrayBuffer());
  const expected = Buffer.concat([root.subarray(blockBytes, 3 * blockBytes), root.subarray(15 * blockBytes)]);
  expect([frame.readUInt32BE(), zstdDecompressSync(frame.subarray(4)).equals(expected)]).toEqual([frame.length - 4, true]);
  expect(readdirSync(folder.path)).toHaveLength(1);
  expect(await refusal("constructor")).toBe("404 a system has no such entry");
});

it("a member whose copy has a changed byte serves not even the manifest", async () => {
  const { file, artifact, refusal } = await setUp();
  writeFileSync(file, edited("2026", "2027")(artifact));
  expect(await refusal("manifest")).toBe("503 its copy was damaged, and is fetched again");
});

it.each([
  ["its root is larger than its manifest says", edited('"rootBytes":65536', '"rootBytes":12288')],
  ["its root does not match its manifest", edited(/("rootDigest":"sha256:).{8}/, "$100000000")],
  ["its manifest has no valid builtAt", edited("2026-01-01T", "2026 01 01 ")],
])("a system is refused for good when %s", async (why, change) => {
  expect(await (await setUp(change)).refusal("manifest")).toBe(`400 ${why}`);
});
