/** The real kernel and initramfs in QEMU, without firmware, on a root of a few files. A boot takes seconds. */
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readScreen } from "@aether/node/internal/agent/maintenance/rollout/console";
import { wayBackParameters } from "@aether/node/internal/agent/maintenance/rollout/nixos/trial-entry";
import { installedGeneration, parametersText } from "@aether/node/internal/host/boot/generations";
import { labObstacle } from "../lab/testing/tutorial.ts";
import { cacheFolder } from "../../base/tools/cache.ts";
import { openDebian } from "./debian.ts";
import { packInitramfs, type Entries } from "./initramfs.ts";
import { prologue } from "./init-scripts.ts";
import { Kernel } from "./kernel.ts";
import { runProgram } from "../../base/tools/programs.ts";
import { systemInit } from "./system-init.ts";
import { Tools } from "./tools.ts";

const root = "aether-root-0000abcd";
const generation = "a".repeat(16);

describe.skipIf(labObstacle() !== null)("a trial boot", { timeout: 300_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-trial-boot-"));
  const sh = (script: string) => runProgram(["sh", "-ec", script], { cwd: folder });
  let kernel: Kernel;
  let files: Entries;

  beforeAll(async () => {
    const debian = await openDebian({ cache: cacheFolder(process.env) });
    const tools = await Tools.unpack(debian);
    kernel = await Kernel.unpack(debian, tools, "lab");
    files = { ...(await tools.userland()), ...(await kernel.entries("boot")) };
    writeFileSync(join(folder, "kernel"), kernel.image);
    copyFileSync(tools.pathOf("busybox"), join(folder, "busybox"));
    await sh("truncate -s 40M disk");
  }, 600_000);
  afterAll(() => rmSync(folder, { recursive: true }));

  /** Resolves with the serial console when the machine resets or turns off. */
  async function boot(init: string, parameters: string): Promise<string> {
    writeFileSync(join(folder, "initrd"), await packInitramfs({ ...files, init: { bytes: init, executable: true } }));
    const machine =
      "-machine q35 -m 256 -nodefaults -display none -no-reboot -serial file:serial -drive if=virtio,format=raw,file=disk";
    const line = `${kernel.commandLine(undefined)} ${parameters} panic=-1`;
    return sh(`timeout 240 qemu-system-x86_64 ${machine} -kernel kernel -initrd initrd -append '${line}'; cat serial`);
  }

  /** `init` is the new system's. */
  async function tryImage(name: string, init: string): Promise<string> {
    writeFileSync(join(folder, "init"), `#!/busybox sh\n${init}\n`, { mode: 0o755 });
    await sh(`rm -rf image partition; mkdir image; (cd image; mkdir sbin etc dev proc sys run var root home srv)
cp busybox image/; cp init image/sbin/; cp -r image partition
place=partition/aether/systems/${name}; mkdir -p $place/upper $place/work; touch $place/prepared
mke2fs -q -t ext4 -d image $place/root.ext4 8M
printf 'label: gpt\\nstart=2048, name=${root}\\n' | sfdisk -q disk
mke2fs -qF -t ext4 -E offset=1048576 -d partition disk 32M`);
    return boot(systemInit, parametersText({ root, generation: name, trialSeconds: 30 }));
  }

  it("of a system that feeds softdog ends all the same, and leaves its screen and its kernel's messages", async () => {
    const init = `echo cannot mount /srv >/dev/tty1; echo '<4>a late warning' >/dev/kmsg
while sleep 1; do echo; done >/dev/watchdog`;
    const serial = await tryImage(generation, init);
    expect(serial).toContain("the trial was not confirmed; rebooting");
    await sh(`dd if=disk of=part bs=1M skip=1; e2fsck -fy part || true; debugfs -R 'rdump /aether/systems/${generation} .' part`);
    expect(await readScreen(join(folder, generation, "screen"))).toBe("cannot mount /srv");
    expect(await sh(`cat ${generation}/console`)).toContain("a late warning");
  });

  it("that is confirmed goes on beyond its deadline", async () => {
    const init = `echo V >/dev/watchdog; rm -r /run/initramfs/watchdogs; sleep 43
echo "still up, with $(ps | grep -c 'aether-tria[l]\\|busybox sh -[c]') keepers"; poweroff -f`;
    expect(await tryImage(installedGeneration, init)).toContain("still up, with 0 keepers");
  });

  it("with the parameters of NixOS's trial panics when it hangs, unless softdog is stopped", async () => {
    const parameters = wayBackParameters(0).join(" ").replace("soft_margin=30", "soft_margin=3");
    const init = (then: string) => `${prologue}/usr/sbin/modprobe softdog; ${then}; sleep 6; echo still up; poweroff -f`;
    expect(await boot(init(":"), parameters)).toContain("Kernel panic - not syncing: Software Watchdog Timer expired");
    expect(await boot(init("printf V >/dev/watchdog0"), parameters)).toContain("still up");
  });
});
