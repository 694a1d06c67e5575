import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import { expect, it, onTestFinished } from "vitest";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { findLivingMembers, isResumable } from "./old-cluster.ts";

const recovery = { name: "home", clusterSecret: "s".repeat(40), endpoints: [] };
const member = { clusterId: "c".repeat(32), role: "member", name: "n1", hosts: [], days: 1 } as const;

it.each([
  { server: "a member", lives: true },
  { server: "a member whose certificate has expired", request: { until: Date.now() - 60_000 }, lives: true },
  { server: "a member after a rotation", secret: "r".repeat(40), lives: true },
  { server: "a member of another cluster", name: "home-2", lives: false },
])("$server keeps the cluster alive: $lives", async ({ secret = recovery.clusterSecret, name = "home", request, lives }) => {
  const { certificate, key } = await (await deriveCa(secret, name)).issue({ ...member, ...request });
  const server = createServer({ cert: certificate, key }, (socket) => socket.on("error", () => undefined));
  const home = mkdtempSync(join(tmpdir(), "aether-rebuild-"));
  onTestFinished(() => {
    server.close();
    rmSync(home, { recursive: true });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await findLivingMembers(recovery, [address], home)).toEqual(lives ? [{ address, clusterId: member.clusterId }] : []);
});

const oldMember = { address: "192.0.2.11:7400", clusterId: member.clusterId };
const newMember = { address: "192.0.2.21:7400", clusterId: "d".repeat(32) };
const identity = { clusterId: newMember.clusterId, nodes: [] };

it.each([
  ["has no journal", null, []],
  ["has made no node", { state: "forming", identity: null }, []],
  ["forms its cluster", { state: "forming", identity }, [newMember]],
  ["restores its volumes", { state: "ready", identity }, [newMember]],
] as const)("a rebuild that %s goes on, unless the old cluster answers again", (_, journal, own) => {
  expect(isResumable("home", journal, true, own)).toBe(true);
  expect(() => isResumable("home", journal, true, [...own, oldMember])).toThrow("a member answers at 192.0.2.11:7400;");
});
