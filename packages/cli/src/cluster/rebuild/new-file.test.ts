import type { ClusterRow } from "@aether/core/internal/cluster/cluster/state";
import { parseClusterFile, redactConfiguration } from "@aether/core/internal/config/cluster-file";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { renderClusterFile } from "@aether/core/internal/config/write-cluster-file";
import { providers } from "@aether/core/internal/kernel/grammar";
import { parse, stringify } from "smol-toml";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { chooseSections, moveToHosts, type Sections } from "./new-file.ts";
import { refuseEvenSize } from "../provision/cluster-plan.ts";

function read(text: string) {
  const parsed = parseClusterFile(text, { env: {}, readSecret: () => undefined });
  return "ok" in parsed ? parsed.ok : expect.unreachable(JSON.stringify(parsed.errors));
}

it.each(providers)("a cluster of provider %s moves to new hosts with its backup policy", (provider) => {
  const policy = { repository: "/mnt/backups", password: "${secrets:backup/password}" };
  const file = stringify({ ...parse(clusterFileTemplate({ provider, name: "shop" })), volume_backup: policy });
  const old = parse(renderClusterFile({ name: "shop", size: 3, provider, configuration: redactConfiguration(read(file)) }));
  const moveTo = (...hosts: string[]) => read(stringify(moveToHosts(old as unknown as Sections, hosts)));
  expect(moveTo("admin@delta", "eta", "zeta")).toMatchObject({
    cluster: { name: "shop", size: 3 },
    hosts: { inventory: [{ login: "admin@delta" }, { name: "eta" }, { name: "zeta" }] },
    volumeBackup: policy,
  });
  expect(moveTo("delta", "eta").cluster.size).toBe(1);
});

it("takes no key from a backup that would read or run something on this computer", async () => {
  const host = { "alpha.address": "alpha:7400", "alpha.peer_address": "alpha:7400", "alpha.login": "admin@alpha" };
  const configuration = {
    cloud: { node_port: 7400, bundle_url: "https://files.example/${env:PRIVATE}", packages: ["${env:PRIVATE}"] },
    hosts: { ...host, "alpha.power_command": "echo PRIVATE", "alpha.bundle": "/PRIVATE" },
    backup: { remote_token: "${env:PRIVATE}" },
    volume_backup: { repository: "/mnt/backups", region: "${env:PRIVATE}", password: "${secrets:backup/password}" },
  };
  const row = { name: "shop", size: 1, provider: "hosts", configuration } as unknown as ClusterRow;
  const call = { text: () => undefined, texts: () => [] } as unknown as Invocation;
  const warnings: string[] = [];
  const text = stringify(await chooseSections(row, call, { err: (line: string) => warnings.push(line) } as unknown as Shell));
  expect(text).not.toContain("PRIVATE");
  expect(warnings).toHaveLength(5);
  expect(read(text)).toMatchObject({
    hosts: { inventory: [{ login: "admin@alpha" }] },
    volumeBackup: { repository: "/mnt/backups", password: "${secrets:backup/password}" },
  });
});

it("a cluster of an even size comes back with the odd size below, because bootstrap refuses an even one", async () => {
  const row = { name: "shop", size: 4, provider: "local", configuration: {} } as unknown as ClusterRow;
  const call = { text: () => undefined, texts: () => [] } as unknown as Invocation;
  expect((await chooseSections(row, call, {} as Shell)).cluster.size).toBe(3);
  expect(() => refuseEvenSize({ size: 4, file: "cluster.toml" }, null)).toThrow("needs an odd size");
});
