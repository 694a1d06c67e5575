/** A machine is installed from a CD and used at its screen, as in docs/guides/workloads/vm-devices.md: on a real cluster, in Chromium. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { probeUefi } from "@aether/node/internal/agent/workloads/runtime/vm/firmware";
import { canRunGuests, has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { Tab } from "../../monitoring/dashboard-page/testing/tab.ts";
import { Operator, type Running } from "../../testing/operator.ts";

const fixtures = join(import.meta.dirname, "../../../../../fixtures");
const canRun = canRunGuests && ["swtpm", "xorriso", "mcopy", "chromium"].every(has) && (await probeUefi(true)) === null;
const soon = { timeout: 600_000, interval: 1_000 };

const variable = "/sys/firmware/efi/efivars/Note-0b7e3a52-6f0c-4d55-9d1e-3c1f6a1f2b10";
const mountVariables = "mount -t efivarfs none /sys/firmware/efi/efivars";
/** TPM2_ReadClock. Byte 29 of its answer is the lowest of resetCount, which counts the boots of this TPM. */
const tpmBoots = String.raw`exec 3<>/dev/tpm0; printf '\200\1\0\0\0\12\0\0\1\201' >&3; dd bs=64 count=1 <&3 2>/dev/null | od -An -j29 -N1 -tu1`;

describe.skipIf(!canRun || chromiumPath === undefined)("a machine without virtio", { timeout: 1_200_000 }, () => {
  let [operator, browser, viewing, tab, link] = [] as unknown as [Operator, Browser, Running, Tab, string];

  async function aether(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout.trim();
  }
  const inGuest = (script: string): Promise<string> => aether("exec", "pc", "--", "sh", "-ec", script);

  function run(keys: string): Promise<string> {
    const file = `name = "pc"\nfirmware = "uefi"\ndisk_bus = "sata"\nnic_model = "e1000e"\nmemory = "320MiB"\n${keys}
tpm = true
tpm_key = "\${secrets:pc/tpm}"
command = "echo served >/tmp/index.html; exec httpd -f -h /tmp"
ports = [{ to = 80 }]
volumes = [{ name = "root", path = "/", size = "64MiB", driver = "qcow2" }, { name = "more", size = "8MiB", image = "./more.raw" }]`;
    writeFileSync(join(operator.folder, "pc.toml"), file);
    return aether("run", join(operator.folder, "pc.toml"), "--timeout", "15m");
  }
  /** On a busy computer an emulated boot by UEFI takes longer than the default grace of 5 minutes, and would be restarted for ever. */
  const health = 'health = { command = ["true"], interval = "2s", timeout = "1m", grace = "15m" }';

  /** The colour near the screen's lower left corner, as the browser has drawn it. */
  const colour = () =>
    tab.page
      .evaluate<string>(`(canvas => canvas?.getContext("2d").getImageData(9, canvas.height - 9, 1, 1).data.slice(0, 3).join())(
      document.querySelector("main canvas"))`);
  const paint = (octal: string) => inGuest(`tr '\\0' '\\${octal}' </dev/zero >/dev/fb0 2>/dev/null || :`);

  beforeAll(async () => {
    const iso = execFileSync("sh", [join(fixtures, "workloads/vm-iso/build.sh")], { encoding: "utf8" }).trim();
    operator = new Operator("local", readFileSync(join(fixtures, "clusters/start.toml"), "utf8").replace("size = 3", "size = 1"));
    operator.env["AETHER_VM_NETWORK"] = "isolated";
    operator.runMs = 1_200_000;
    writeFileSync(join(operator.folder, "more.raw"), "imported");
    await aether("cluster", "bootstrap", "--config", operator.file);
    await aether("secret", "set", "pc/tpm", `@${operator.file}`);
    link = (await run(`cdrom = "${iso}"\n${health}`)).split("\n").at(-1) ?? "";
  }, 1_200_000);

  afterAll(async () => {
    viewing?.process.kill();
    await browser?.close();
    await operator?.run("cluster", "destroy", "--yes", "--volumes");
    await operator?.dispose();
  }, 300_000);

  it("boots from its CD by UEFI, with its TPM, its card and a disk filled from an image", async () => {
    await expect.poll(async () => (await fetch(link)).text(), soon).toBe("served\n");
    const facts = `${mountVariables}; basename $(readlink /sys/class/net/eth0/device/driver); ${tpmBoots}
      for disk in /sys/block/sd?; do [ $(cat $disk/size) = 16384 ] && name=more || name=root; ln -s \${disk##*/} /dev/$name; done
      head -c 8 /dev/more; echo; cat /sys/block/sda/device/vendor`;
    expect((await inGuest(facts)).split(/\s+/)).toEqual(["e1000e", "1", "imported", "ATA"]);
  });

  it("shows its screen in the browser, and takes keys and the pointer from it", async () => {
    viewing = operator.begin(["workload", "console", "pc", "--print"]);
    await viewing.sees("until Ctrl-C");
    browser = (await openBrowser())!;
    tab = await Tab.open(browser, (link = viewing.stdout().trim()));
    await tab.sees("Connected to pc.0");
    await paint("100");
    await expect.poll(colour, soon).toBe("64,64,64");

    const tablet = "/dev/input/$(ls $(dirname $(grep -l Tablet /sys/class/input/input*/name)) | grep ^event)";
    let noticed = "";
    void inGuest(`head -c 24 ${tablet} | wc -c; grep -m 1 -x hello /dev/tty1`).then((text) => (noticed = text), String);
    const touch = async (): Promise<string> => {
      await tab.page.locator("main canvas").click();
      await tab.page.keyboard.type("hello\n", { delay: 50 });
      return noticed;
    };
    await expect.poll(touch, soon).toBe("24\nhello");
    expect(tab.faults).toEqual([]);
  });

  it("its link opens no second browser, and still serves the first after a reload", async () => {
    const other = await Tab.open(browser, link);
    await other.sees("its link was used before");
    await other.page.close();
    await tab.page.reload();
    await tab.sees("Connected to pc.0");
    const history = await aether("workload", "history", "pc");
    expect(history.match(/console in pc\.0 on n1, by admin from 127\.0\.0\.1/g)).toHaveLength(2);
  });

  it("is closed to a viewer, and to the people of a tenant", async () => {
    await aether("tenant", "set", "shop");
    for (const [name, flags, refusal] of [
      ["auditor", ["--role", "viewer"], /viewer/],
      ["clerk", ["--tenant", "shop"], /no workload pc/],
    ] as const) {
      const file = join(operator.folder, `${name}.pem`);
      const home = { AETHER_HOME: join(operator.folder, name) };
      await aether("operator", "add", name, ...flags, "--file", file);
      await operator.begin(["context", "import", file], home).ended;
      const { stdout, stderr } = await operator.begin(["workload", "console", "pc", "--print"], home).ended;
      expect([stdout, stderr]).toEqual(["", expect.stringMatching(refusal)]);
    }
  });

  it("boots without the CD once it is installed, with the same variables, TPM and disk; the open screen follows", async () => {
    await inGuest(`for cd in /dev/sr?; do mount -t iso9660 -o ro $cd /mnt; [ -f /mnt/disk.img ] && break; umount /mnt; done
      dd if=/mnt/disk.img of=/dev/root bs=1M; printf modified >/dev/more; printf '\\7\\0\\0\\0kept' >${variable}; sync`);
    await run(`display = true\n${health}`);
    const facts = `${mountVariables}; tail -c 4 ${variable}; ${tpmBoots}; for disk in /dev/sd?; do head -c 8 $disk | grep modified || :; done`;
    expect((await inGuest(facts)).split(/\s+/)).toEqual(["kept", "2", "modified"]);
    await paint("200");
    await expect.poll(colour, soon).toBe("128,128,128");
    viewing.process.kill("SIGINT");
    await tab.sees("The command has ended");
  });

  it("does not start that unsigned system under Secure Boot, and has no console without a display", async () => {
    await run("secure_boot = true");
    await expect.poll(() => aether("logs", "pc"), soon).toMatch(/failed to load .*Access Denied/);
    expect((await operator.run("workload", "console", "pc")).stderr).toMatch(/has no screen[^]*display = true/);
  });
});
