import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { expect, it, onTestFinished } from "vitest";
import { cloudLabObstacle } from "@aether/cloud/internal/testing/hosts/clouds/cloud-lab";
import { builtCommand } from "./testing/built-command.ts";
import { LabStage } from "./testing/lab-stage.ts";
import { hetzner } from "./testing/cloud-vendors.ts";
import { Bindings, readPage } from "./testing/page.ts";
import { PageShell } from "./testing/page-shell.ts";

const guide = readFileSync(join(import.meta.dirname, "../../../fixtures/guide/README.md"), "utf8");
const canRun = cloudLabObstacle() === null && spawnSync("javac", ["-version"]).status === 0;

it.skipIf(!canRun)(
  "the operator's guide ends with its jar answering (skipped without the lab and javac)",
  { timeout: 1_200_000 },
  async () => {
    const stage = await LabStage.open("unused");
    const shell = new PageShell();
    onTestFinished(async () => void (await Promise.all([stage.dispose(), shell.dispose()])), 120_000);
    await stage.addVendor(hetzner);
    stage.lab.hosts.wrap("aether", [process.execPath, builtCommand]);
    stage.lab.hosts.wrap("curl", ["/usr/bin/curl"]);
    writeFileSync(join(shell.folder, "cluster.toml"), /```toml\n(.*?)```/s.exec(guide)![1]!);
    const exports = Object.entries(stage.env).map(([name, value]) => `export ${name}=${quoted(value)}\n`);
    writeFileSync(join(shell.folder, "home/.profile"), `${exports.join("")}PATH=${quoted(stage.lab.hosts.bin)}:$PATH\n`);
    shell.runMs = 600_000;
    async function typed(line: string, exitCode = 0): Promise<readonly string[]> {
      const { code, printed } = await shell.run(`. ~/.profile\n${line}`);
      const journals = code === exitCode ? "" : await stage.lab.describe();
      expect(code, `${line}\n${printed.join("\n")}\n${journals}`).toBe(exitCode);
      return printed;
    }
    const entrances = async () =>
      (await typed("aether ingress list")).flatMap((line) => /^(n\d) +serving .*haproxy/.exec(line)?.[1] ?? []);
    const names = new Bindings(guide);
    for (const { text, exitCode, prints } of readPage(guide)) {
      const line = names.fill(text);
      // It asks on a terminal.
      const printed = await typed(line.includes("restore") ? `echo y | script -qec ${quoted(line)} /dev/null` : line, exitCode);
      expect(prints && names.firstMissing(prints, printed), `${text}\n${printed.join("\n")}`).toBeNull();
    }

    // The leader has made n6 and n7.
    await expect.poll(entrances, { timeout: 240_000, interval: 1_000 }).toEqual(["n1", "n2", "n4", "n5", "n6", "n7"]);
    expect(await typed("aether node check --only packages --only containers")).toContain("6 nodes: 12 passed");
    expect(await typed("aether cluster apply cluster.toml")).toContainEqual(expect.stringContaining("has all but the size"));
  },
);
