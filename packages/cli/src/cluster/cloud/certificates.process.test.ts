/** A route behind the load balancer of a fake AWS, with real daemons. The test plays the load balancer's part towards the entrance. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { HostCertificate } from "@aether/core/internal/delivery/certificate/routes";
import { freePort, get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { exit } from "../../base/terminal/failure.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws } from "../../testing/cloud-vendors.ts";

/** It ends by itself, because deleting a fake machine ends the agent and not the agent's workloads. */
const program = `
  setTimeout(() => process.exit(), 330_000);
  require("http").createServer((_, response) => response.end("web")).listen(process.env.AETHER_PORT_WEB, process.env.AETHER_HOST);`;
const blueprint = `name = "shop"
[[services]]
command = ${JSON.stringify([process.execPath, "-e", program])}
ports = [{ name = "web" }]
deployment.healthy_for = "0s"
routes = [
  { host = "shop.example.com", tls = "cloud" },
  { host = "staff.example.com", tls = "cloud", tls_secret = "tls/staff", password_secret = "shop/staff", allow = ["192.0.2.0/24"] },
]
`;
const patiently = { timeout: 60_000, interval: 1_000 };

/** The operator's commands get the fake's metadata endpoint too, so that no fault can lead them to a real one. */
function awsOnLoopback(machines: Parameters<typeof aws>[0]): ReturnType<typeof aws> {
  const vendor = aws(machines);
  let ofMachines = { AETHER_AWS_METADATA_ENDPOINT: "" };
  return {
    ...vendor,
    machineEnv: (url) => (ofMachines = vendor.machineEnv(url)),
    operatorEnv: (url) => ({ ...vendor.operatorEnv(url), ...ofMachines }),
  };
}

it("a route gets the cloud's certificate, keeps its guards, and leaves nothing behind", { timeout: 330_000 }, async () => {
  const there = await CloudStage.open("prod", 1, awsOnLoopback);
  onTestFinished(() => there.dispose());
  const { fake } = there.vendor;
  const listener = fake.elb.addListener(fake.elb.addGroup("front"), "HTTPS");
  const aether = async (line: string, code: number = exit.done): Promise<string> => {
    const ended = await there.run(...line.split(" "));
    expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
  const write = (name: string, text: string): string => {
    writeFileSync(join(there.operator.folder, name), text);
    return join(there.operator.folder, name);
  };
  await aether(`cluster bootstrap --config ${there.operator.file}`);
  await aether("cluster scale --agents 1 --timeout 90s");
  const port = await freePort();
  await aether(`ingress open a1 --address 127.0.0.1 --http-port ${port} --https-port ${await freePort()} --load-balancer front`);
  const { certificate, key } = await (await deriveCa("a secret of this test", "own")).issueEdge(["staff.example.com"], 90);
  await aether(`secret set tls/staff @${write("staff.pem", certificate + key)}`);
  await aether(`secret set shop/staff @${write("staff", "ann:word\n")}`);
  const deploy = `deploy ${write("blueprint.toml", blueprint)}`;
  expect(await aether(deploy, exit.rejected)).toContain("--trusted-proxy");
  await aether("ingress open a1 --trusted-proxy 127.0.0.1");
  expect(await aether(deploy)).toContain("aether ingress tls list");
  expect(await aether("ingress open a1 --trusted-proxy none", exit.rejected)).toContain("must trust its load balancer");

  const visit = async (host: string, proto: string, visitor: string, auth = "") => {
    const headers = { host, "x-forwarded-proto": proto, "x-forwarded-for": visitor };
    return (await get({ host: "127.0.0.1", port, auth, headers })).status;
  };
  await expect
    .poll(() => aether("ingress tls list"), patiently)
    .toMatch(/shop\.example\.com +cloud +pending[^]*CNAME\s+_\w+\.acm/);
  expect(await visit("shop.example.com", "http", "198.51.100.7")).toBe(200);
  expect(await aether("ingress tls renew shop.example.com", exit.notReady)).toContain("CNAME");
  const { certificates } = await there.json<{ certificates: HostCertificate[] }>("ingress", "tls", "list");
  const ordered = certificates[0]?.cloud?.id ?? "";
  expect(listener.certificates.has(ordered)).toBe(false);
  fake.acm.validate(ordered);
  expect(await aether("ingress tls renew shop.example.com")).toContain("its certificate lasts until");
  await expect.poll(() => listener.certificates.size, patiently).toBe(2);

  expect([
    await visit("staff.example.com", "https", "192.0.2.7", "ann:word"),
    await visit("staff.example.com", "https", "192.0.2.7"),
    await visit("staff.example.com", "https", "192.0.2.7, 198.51.100.7", "ann:word"),
    await visit("staff.example.com", "http", "192.0.2.7", "ann:word"),
  ]).toEqual([200, 401, 403, expect.toSatisfy((status: number) => status >= 301 && status <= 308)]);
  expect(await aether("events -o json")).not.toContain(key.split("\n")[1]);

  // The operator has made one of the two the listener's default, which Aether must neither remove nor stumble over.
  listener.defaultCertificate = ordered;
  expect(await aether("cluster destroy --yes --volumes")).toMatch(
    /shop\.example\.com stays at aws: it is the default certificate/,
  );
  expect([[...fake.acm.certificates.keys()], there.vendor.living(), fake.violations]).toEqual([[ordered], [], []]);
});
