/** BIND and Consul on loopback, for tests. `npm run test:tools` puts them where this looks. */
import { execFile, spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually } from "../../../testing/cluster-harness.ts";

const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
export const namedProgram = [join(cache, "aether-bind9/usr/sbin/named"), "/usr/sbin/named"].find(existsSync);
export const consulProgram = [join(cache, "aether-consul/bin/consul"), "/usr/bin/consul"].find(existsSync);
export const hasDig = existsSync("/usr/bin/dig");

/** What dig prints. `server` is "IP:PORT". */
export async function dig(server: string, ...words: readonly string[]): Promise<string> {
  const [host, port = ""] = server.split(":");
  const asked = promisify(execFile)("dig", ["-r", `@${host}`, "-p", port, "+tries=1", "+timeout=8", ...words]);
  return (await asked.catch((error: { readonly stdout: string }) => error)).stdout.trim();
}

export const digShort = async (server: string, ...words: readonly string[]): Promise<readonly string[]> =>
  (await dig(server, "+short", ...words)).split("\n").filter(Boolean).toSorted();

export async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

/** Resolves with the function that ends it. */
export async function startServer(
  program: string,
  words: readonly string[],
  isUp: () => Promise<boolean>,
): Promise<() => Promise<void>> {
  const child = spawn(program, words, { stdio: "ignore" });
  const ended = once(child, "exit");
  const stop = async (): Promise<void> => {
    child.kill("SIGKILL");
    await ended;
  };
  await eventually(`${program} answers`, 60_000, async () => ((await isUp().catch(() => false)) ? true : undefined)).catch(
    async (error: unknown) => {
      await stop();
      throw error;
    },
  );
  return stop;
}

/** The primary of example.test, which the key "aether" may update and transfer, and of closed.test, which it may only transfer. */
export async function startBind(folder: string, records = "") {
  const [port] = await freePorts(1);
  const secret = randomBytes(32).toString("base64");
  const keyFile = `key "aether" {\n\talgorithm hmac-sha256;\n\tsecret "${secret}";\n};\n`;
  const zone = "$TTL 60\n@ SOA ns hostmaster 1 60 60 60 1\n@ NS ns\nns A 127.0.0.1\nwww A 192.0.2.80\n";
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "example.zone"), zone + records);
  writeFileSync(join(folder, "closed.zone"), zone);
  writeFileSync(
    join(folder, "named.conf"),
    `${keyFile}
options {
  directory "${folder}"; pid-file none; session-keyfile none; listen-on port ${port} { 127.0.0.1; }; listen-on-v6 { none; };
  recursion no; notify no; dnssec-validation no; allow-transfer { key aether; };
};
controls { };
zone "example.test" { type primary; file "example.zone";
  update-policy { grant aether subdomain aether.example.test. ANY; grant aether zonesub TXT; }; };
zone "closed.test" { type primary; file "closed.zone"; };
`,
  );
  const server = `127.0.0.1:${port}`;
  const words = ["-g", "-4", "-n", "1", "-c", join(folder, "named.conf")];
  const stop = await startServer(
    namedProgram ?? "named",
    words,
    async () => (await dig(server, "+short", "www.example.test")) === "192.0.2.80",
  );
  const transfer = async (): Promise<readonly string[]> =>
    (await dig(server, "-y", `hmac-sha256:aether:${secret}`, "+noall", "+answer", "example.test", "AXFR"))
      .split("\n")
      .filter((line) => line.includes(".aether.example.test."))
      .map((line) =>
        line
          .replaceAll(".aether.example.test.", "")
          .replace(/\s+\d+\s+IN\s+/, " ")
          .replaceAll(/\s+/g, " "),
      )
      .toSorted();
  return { server, secret, keyFile, stop, transfer };
}

/** With ACLs that deny everything to others than `token`. */
export async function startConsul(folder: string) {
  const [http, server, lan] = await freePorts(3);
  const token = randomUUID();
  const configuration = {
    node_name: "consul",
    bind_addr: "127.0.0.1",
    disable_update_check: true,
    ports: { http, server, serf_lan: lan, serf_wan: -1, dns: -1, grpc: -1 },
    connect: { enabled: false },
    acl: { enabled: true, default_policy: "deny", tokens: { master: token } },
  };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "consul.json"), JSON.stringify(configuration));
  const url = `http://127.0.0.1:${http}`;
  const call = (path: string, body?: object) =>
    fetch(`${url}/v1/${path}`, {
      headers: { "x-consul-token": token },
      ...(body && { method: "PUT", body: JSON.stringify(body) }),
    });
  const words = ["agent", "-dev", "-config-file", join(folder, "consul.json")];
  const stop = await startServer(consulProgram ?? "consul", words, async () => (await call("acl/token/self")).ok);
  return { url, token, call, stop };
}
