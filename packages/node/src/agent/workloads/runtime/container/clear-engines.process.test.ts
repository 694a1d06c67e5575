/** Scripts stand in for podman and the firewall. network/tasks/containers.process.test.ts has the real engines. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { clearEngines } from "./clear-engines.ts";

it("a node that leaves removes its own images and networks, and keeps the rule that another agent's network needs", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-clear-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const podman = `case "$*" in "network ls"*) printf 'podman\\naether\\naether.busy\\naether_default\\n';; *busy) exit 2;; esac`;
  for (const [name, script] of Object.entries({ podman, iptables: "", nft: "" }))
    writeFileSync(join(folder, name), `#!/bin/sh\necho ${name} "$*" >>${folder}/calls\n${script}`, { mode: 0o700 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  mkdirSync(join(folder, "images"));
  writeFileSync(join(folder, "images/one"), `${"1".repeat(64)} loaded\n`);
  writeFileSync(join(folder, "images/two"), `${"2".repeat(64)} found\n`);

  await clearEngines(folder);
  expect(readFileSync(join(folder, "calls"), "utf8").trim().split("\n")).toEqual([
    `podman rmi --ignore ${"1".repeat(64)}`,
    "podman network ls --format={{.Name}}",
    "podman network rm aether",
    "podman network rm aether.busy",
  ]);
  expect(existsSync(join(folder, "images"))).toBe(false);
});
