/** Let's Encrypt's test server on loopback, with a resolver of its own that answers every name with 127.0.0.1. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { freePort, get } from "../../../agent/delivery/ingress/testing/instance.ts";

export const hasPebble = spawnSync("pebble", ["-h"]).error === undefined;

/** `httpPort`: where it validates. `dnsServer` replaces its resolver. `root` signs what it issues, `caFile` its own certificate. */
export async function startPebble(
  folder: string,
  httpPort: number,
  dnsServer?: string,
): Promise<Record<"directory" | "caFile" | "root", string>> {
  const port = await freePort();
  const adminPort = await freePort();
  const dnsPort = await freePort();
  const dnsAdminPort = await freePort();
  const certificate = join(folder, "pebble.pem");
  const privateKey = join(folder, "pebble.key");
  const file = join(folder, "pebble.json");
  const own = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", [...own.split(" "), "-out", certificate, "-keyout", privateKey], { stdio: "ignore" });
  const listen = { listenAddress: `127.0.0.1:${port}`, managementListenAddress: `127.0.0.1:${adminPort}` };
  writeFileSync(file, JSON.stringify({ pebble: { ...listen, certificate, privateKey, httpPort, tlsPort: httpPort } }));
  const off = ["-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6="];
  const env = { PATH: process.env["PATH"], PEBBLE_VA_NOSLEEP: "1", PEBBLE_AUTHZREUSE: "0", PEBBLE_WFE_NONCEREJECT: "5" };
  const children = [
    spawn("pebble-challtestsrv", [...off, `-dns01=127.0.0.1:${dnsPort}`, `-management=127.0.0.1:${dnsAdminPort}`], {
      env,
      stdio: "ignore",
    }),
    spawn("pebble", ["-strict", "-config", file, "-dnsserver", dnsServer ?? `127.0.0.1:${dnsPort}`], { env, stdio: "ignore" }),
  ];
  onTestFinished(() => children.forEach((child) => void child.kill("SIGKILL")));
  const options = { port: adminPort, path: "/roots/0", ca: readFileSync(certificate) };
  const root = async (): Promise<string> => (await get(options, undefined, request)).body;
  await expect.poll(root).toContain("CERTIFICATE");
  return { directory: `https://127.0.0.1:${port}/dir`, caFile: certificate, root: await root() };
}
