/** docs/start/bring-a-virtual-machine.md is typed in. */
import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { canMakeLan } from "@aether/node/internal/agent/workloads/runtime/vm/bridge/testing/lan";
import { probeUefi } from "@aether/node/internal/agent/workloads/runtime/vm/firmware";
import { canRunGuests, has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { expect, it, onTestFinished } from "vitest";
import { Bindings, readPage } from "../../testing/page.ts";
import { PageShell } from "../../testing/page-shell.ts";

const page = readFileSync(join(import.meta.dirname, "../../../../../docs/start/bring-a-virtual-machine.md"), "utf8");
/** Who can make a LAN is root, and may make namespaces. */
const canRun = canRunGuests && canMakeLan && ["xorriso", "mcopy"].every(has) && (await probeUefi(false)) === null;

it.skipIf(!canRun)(
  "the tutorial takes an OVA to a machine that outlives its hosts' reboots",
  { timeout: 1_800_000 },
  async () => {
    const shell = new PageShell();
    const names = new Bindings(page);
    const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
    /** Each line has a shell of its own, so these are typed again before it. */
    const definitions = [`export XDG_CACHE_HOME=${quoted(cache)} AETHER_VM_NETWORK=isolated`];
    const run = (text: string) => shell.run([...definitions, text].join("\n"));
    onTestFinished(async () => {
      await run("aether workload stop shop; for host in $TUTORIAL/h?; do sh fixtures/workloads/vm-ova/host.sh stop $host; done");
      await shell.dispose();
    }, 300_000);
    shell.runMs = 600_000;
    for (const { text, exitCode, prints } of readPage(page)) {
      const { code, printed } = await run(text);
      const told = `${text}\n${printed.join("\n")}\n`;
      expect(code, code === exitCode ? told : `${told}${(await run("tail $TUTORIAL/h?/log")).printed.join("\n")}`).toBe(exitCode);
      expect.soft(prints && names.firstMissing(prints, printed), told).toBeNull();
      if (text.startsWith("export ")) definitions.push(text);
    }
  },
);
