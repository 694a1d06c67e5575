import { parseClusterFile, redactConfiguration } from "@aether/core/internal/config/cluster-file";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { renderClusterFile } from "@aether/core/internal/config/write-cluster-file";
import { providers } from "@aether/core/internal/kernel/grammar";
import { parse, stringify } from "smol-toml";
import { expect, it } from "vitest";
import { moveToHosts, type Sections } from "./new-file.ts";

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
    packages: { standard_packages: true },
    volumeBackup: policy,
  });
  expect(moveTo("delta", "eta").cluster.size).toBe(1);
});
