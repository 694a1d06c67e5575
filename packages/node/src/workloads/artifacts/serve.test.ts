import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { createServer, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { ArtifactTagged } from "@aether/core/internal/workloads/artifact/events";
import { clusterId } from "@aether/core/internal/testing/rules-bench";
import { expect, it, onTestFinished } from "vitest";
import { ArtifactFolder } from "../../agent/workloads/artifacts/folder.ts";
import { Market } from "../scheduler/testing/market.ts";
import { artifactsForAgents } from "./serve.ts";

const digest = `sha256:${"a".repeat(64)}`;
/** More than sockets buffer, so a download that nobody reads stays open. The file is sparse. */
const bytes = 2 ** 28;

async function setUp() {
  const dir = mkdtempSync(join(tmpdir(), "aether-artifacts-"));
  const folder = new ArtifactFolder(dir);
  mkdirSync(folder.path);
  writeFileSync(folder.fileOf(digest), "");
  truncateSync(folder.fileOf(digest), bytes);
  const m = new Market("a1");
  m.apply([ArtifactTagged.of(digest, { bytes, name: "web", version: "1", file: "web", temporary: false, uploaded: 1, by: "" })]);
  await m.run("web", {}, { artifact: { digest, name: "web" } });
  const serve = artifactsForAgents({ parts: { store: m, clock: () => 1 }, folder, recheck: () => undefined } as never, clusterId);
  const certificate = { name: "a1", clusterId, until: 2, digest: m.world.get(agents, "a1")?.row.key };
  const server = createServer((req, res) => serve(certificate as never, req, res)).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => {
    server.close().closeAllConnections();
    rmSync(dir, { recursive: true });
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/agent/artifacts/${digest}`;
  const download = () => new Promise<IncomingMessage>((resolve, fail) => get(url, { agent: false }, resolve).on("error", fail));
  return { m, certificate, download, status: async () => (await download()).statusCode };
}

it("a member serves 16 downloads, and another when one breaks off", async () => {
  const { download, status } = await setUp();
  const open = await Promise.all(Array.from({ length: 16 }, download));
  expect([...open.map(({ statusCode }) => statusCode), await status()]).toEqual([...Array(16).fill(200), 429]);
  open[0]?.destroy();
  await expect.poll(status, { timeout: 10_000 }).toBe(200);
}, 30_000);

it.each(["revoked", "expired"])("an agent whose certificate is %s gets no artifact", async (how) => {
  const { m, certificate, status } = await setUp();
  expect(await status()).toBe(200);
  if (how === "revoked") m.must("RevokeAgent", "a1");
  else certificate.until = 1;
  expect(await status()).toBe(401);
});
