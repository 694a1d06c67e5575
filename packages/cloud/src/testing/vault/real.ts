/** HashiCorp's own server in development mode, on loopback and in memory. */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import type { VaultWorld } from "./fake.ts";

export async function startRealVault(): Promise<VaultWorld> {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const address = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
  const root = randomUUID();
  await once(probe.close(), "close");
  const server = spawn("vault", ["server", "-dev", "-dev-no-store-token", `-dev-listen-address=${address}`], {
    env: { PATH: process.env["PATH"], VAULT_DEV_ROOT_TOKEN_ID: root, DBUS_SESSION_BUS_ADDRESS: "/dev/null" },
    stdio: ["ignore", "pipe", "ignore"],
    timeout: 300_000,
  });
  const exited = once(server, "exit");
  await new Promise<void>((resolve, reject) => {
    server.stdout.on("data", (chunk: Buffer) => chunk.includes("Development mode should NOT") && resolve());
    void exited.then(() => reject(new Error("vault has ended at its start")));
  });
  const call = async (method: string, path: string, body?: object): Promise<Record<string, string>> => {
    const options = { method, headers: { "x-vault-token": root }, ...(body && { body: JSON.stringify(body) }) };
    const response = await fetch(`http://${address}/v1/${path}`, options);
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.status === 204 ? {} : ((await response.json()) as { readonly data: Record<string, string> }).data;
  };
  await call("POST", "sys/auth/approle", { type: "approle" });
  await call("PUT", "sys/policies/acl/apps", { policy: 'path "secret/data/apps/*" { capabilities = ["read"] }' });
  await call("POST", "auth/approle/role/aether", { token_policies: "apps", token_ttl: 60, token_max_ttl: 150 });
  return {
    url: `http://${address}`,
    roleId: (await call("GET", "auth/approle/role/aether/role-id"))["role_id"] ?? "",
    secretId: (await call("POST", "auth/approle/role/aether/secret-id", {}))["secret_id"] ?? "",
    put: async (path, data) => void (await call("POST", `secret/data/${path}`, { data })),
    deleteNewest: async (path) => void (await call("DELETE", `secret/data/${path}`)),
    revokeTokens: async () => void (await call("PUT", "sys/leases/revoke-prefix/auth/approle", { sync: true })),
    seal: async () => void (await call("PUT", "sys/seal")),
    close: async () => void (server.kill("SIGKILL"), await exited),
  };
}
