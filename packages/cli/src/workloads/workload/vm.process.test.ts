/** The example of docs/guides/workloads/virtual-machines.md on a real cluster. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { buildImage, canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { Operator } from "../../testing/operator.ts";

const fixtures = join(import.meta.dirname, "../../../../../fixtures");

it.skipIf(!canRunGuests)(
  "a machine serves its page, takes commands and files, and stops; an OVA boots",
  { timeout: 400_000 },
  async () => {
    buildImage();
    const operator = new Operator(
      "local",
      readFileSync(join(fixtures, "clusters/start.toml"), "utf8").replace("size = 3", "size = 1"),
    );
    operator.env["AETHER_VM_NETWORK"] = "isolated";
    onTestFinished(async () => {
      await operator.run("cluster", "destroy", "--yes", "--volumes");
      await operator.dispose();
    });
    const aether = async (...words: string[]): Promise<string> => {
      const { code, stdout, stderr } = await operator.run(...words);
      expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
      return stdout.trimEnd();
    };
    await aether("cluster", "bootstrap", "--config", operator.file);

    const address = (await aether("run", join(fixtures, "workloads/vm.toml"))).split("\n").at(-1) ?? "";
    expect(await (await fetch(address)).text()).toBe("Hello from a virtual machine\n");
    expect(await aether("exec", "hello-vm", "--", "sh", "-c", "echo $PORT $(uname -r)")).toMatch(/^80 .*-cloud-amd64$/);
    expect(await aether("workload", "top", "hello-vm")).toMatch(/running +\d\.\d\d +\d{3}[\d.]* MiB /);

    const bytes = randomBytes(100_000);
    const sent = join(operator.folder, "sent");
    const received = join(operator.folder, "received");
    writeFileSync(sent, bytes);
    await aether("workload", "cp", sent, "hello-vm:/tmp");
    await aether("workload", "cp", "hello-vm:/tmp/sent", received);
    expect(readFileSync(received).equals(bytes)).toBe(true);

    await aether("workload", "stop", "hello-vm");
    expect(await aether("logs", "hello-vm")).toMatch(/response:200.*aether: exit code 143/s);
    await expect(fetch(address)).rejects.toThrow("fetch failed");

    // A boot sector that writes "OVA" and a line end to the first serial port, and halts.
    const disk = Buffer.concat([Buffer.from("baf803b04feeb056eeb041eeb00aeef4ebfd", "hex")], 4 * 2 ** 20).fill(
      "55aa",
      510,
      512,
      "hex",
    );
    writeFileSync(join(operator.folder, "system.raw"), disk);
    copyFileSync(join(fixtures, "workloads/import/virtualbox.ovf"), join(operator.folder, "shop.ovf"));
    const pack =
      "qemu-img convert -O vmdk -o subformat=streamOptimized system.raw system.vmdk; tar -cf shop.ova shop.ovf system.vmdk";
    execFileSync("sh", ["-ec", pack], { cwd: operator.folder });
    await aether("workload", "import", join(operator.folder, "shop.ova"), "--to", operator.folder);
    // A boot sector ignores the power button, so its stop would take the whole grace period.
    const file = join(operator.folder, "shop.toml");
    writeFileSync(file, readFileSync(file, "utf8").replace('grace = "3m"', 'grace = "1s"'));
    await aether("run", file);
    await expect.poll(() => aether("logs", "shop"), { interval: 1_000, timeout: 60_000 }).toMatch(/\bOVA$/m);
  },
);
