import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { expect, it, onTestFinished } from "vitest";
import { CloudStage } from "./testing/cloud-stage.ts";
import { hetzner } from "./testing/cloud-vendors.ts";
import { Bindings, readPage } from "./testing/page.ts";
import { PageShell } from "./testing/page-shell.ts";

const guide = readFileSync(join(import.meta.dirname, "../../../fixtures/guide/README.md"), "utf8");
/** The entrances listen on port 80, each at its machine's address of 127.0.0.0/8. */
const canRun = process.getuid?.() === 0 && spawnSync("javac", ["-version"]).status === 0;

it.skipIf(!canRun)(
  "the operator's guide ends with its jar answering (skipped without root and javac)",
  { timeout: 500_000 },
  async () => {
    const stage = await CloudStage.open("unused", 1, hetzner);
    const shell = new PageShell();
    onTestFinished(async () => void (await Promise.all([stage.dispose(), shell.dispose()])), 120_000);
    // The guide is of a time when Hetzner sold cx31.
    const { types } = stage.vendor.fake.project;
    types.set("cx31", { ...types.get("cx33")!, id: 31, name: "cx31" });
    writeFileSync(join(shell.folder, "cluster.toml"), /```toml\n(.*?)```/s.exec(guide)![1]!);
    const exports = Object.entries(stage.env).map(([name, value]) => `export ${name}=${quoted(value)}\n`);
    shell.runMs = 240_000;
    async function typed(line: string, exitCode = 0): Promise<readonly string[]> {
      const { code, printed } = await shell.run(exports.join("") + line);
      expect(code, `${line}\n${printed.join("\n")}`).toBe(exitCode);
      return printed;
    }
    const entrances = async () =>
      (await typed("aether entrance list")).flatMap((line) => /^(n\d) +serving/.exec(line)?.[1] ?? []);
    const names = new Bindings(guide);
    for (const { text, exitCode, prints } of readPage(guide)) {
      const line = names.fill(text);
      // It asks on a terminal.
      const printed = await typed(line.includes("restore") ? `echo y | script -qec ${quoted(line)} /dev/null` : line, exitCode);
      expect(prints && names.firstMissing(prints, printed), `${text}\n${printed.join("\n")}`).toBeNull();
    }

    // The leader has made n6 and n7.
    await expect.poll(entrances, { timeout: 60_000, interval: 1_000 }).toEqual(["n1", "n2", "n4", "n5", "n6", "n7"]);
    expect(await typed("aether cluster apply --config cluster.toml")).toContainEqual(
      expect.stringContaining("has all but the size"),
    );
  },
);
