/** The process tests of the folder above give these rules to HAProxy. AETHER_WRITE_DOCS=1 rewrites the example. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { renderConfiguration } from "./configuration.ts";
import { grpcHeaderRule, grpcScript } from "./grpc.ts";
import type { Server } from "./layout.ts";

it("example.cfg is what an entrance behind a load balancer gets for a site, a gRPC service and a TCP port", () => {
  const asRoot = vi.spyOn(process, "getuid").mockReturnValue(0);
  onTestFinished(() => asRoot.mockRestore());
  const settings = {
    address: "0.0.0.0",
    httpPort: 80,
    httpsPort: 443,
    proxy: "haproxy",
    trustedProxies: ["192.0.2.0/24"],
  } as const;
  const servers = new Map<string, Server>([
    ["site", { routing: "site", instance: "site.0", pool: 1, address: "10.0.0.1:20001", concurrency: 100 }],
    ["api", { routing: "api", instance: "api.0", pool: 2, address: "10.0.0.2:20002", concurrency: 0, http2: true }],
  ]);
  const rendered = renderConfiguration(settings, { pools: 2, tcpPorts: [5432], http2: "judged", hashes: "checked" }, servers);

  const example = join(import.meta.dirname, "example.cfg");
  if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(example, rendered);
  expect(rendered).toBe(readFileSync(example, "utf8"));
});

it("the same gRPC codes count as failures in a header and in a trailer", () => {
  const inTrailer = grpcScript.match(/\d+(?="\] = true)/g) ?? [];
  expect(grpcHeaderRule).toContain(`-m str ${inTrailer.join(" ")} }`);
});
