/** docs/guides/storage/volume-backups.md#run-a-drill and the machine's page of the dashboard, on a real cluster with a Linux guest. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildImage, canRunGuests, has, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chromiumPath, openBrowser } from "../../../delivery/deploy/testing/browser.ts";
import { Tab } from "../../../monitoring/dashboard-page/testing/tab.ts";
import { PageShell } from "../../../testing/page-shell.ts";

const slowly = { timeout: 240_000, interval: 1_500 };
const shell = Object.assign(new PageShell(), { runMs: 400_000 });
let browser: Browser | undefined;

async function typed(line: string, expectedCode = 0): Promise<string> {
  const { code, printed } = await shell.run(line);
  expect(code, `${line}\n${printed.join("\n")}`).toBe(expectedCode);
  return printed.join("\n");
}

const at = (file: string): string => join(shell.folder, file);
const note = (name = "pc"): Promise<string> => typed(`aether exec ${name} -- cat /data/note`);
const copiesOnNodes = (): Promise<string> => typed(`find . -path "*/backup-copies*" -printf "%f\\n"`);

function declare(drillKeys: string): Promise<string> {
  const file = `name = "pc"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
image = "${imageFiles["disk.raw"]}"
tpm = true
tpm_key = "\${secrets:pc/tpm}"
cpu = 0.8
memory = "160MiB"
stop = { grace = "2s" }
health = { command = ["true"], interval = "2s", timeout = "1m", failures = 1000 }
volumes = [{ name = "root", path = "/", size = "48MiB" }, { name = "data", path = "/data", size = "16MiB" }]
[backup]
repository = "${at("repository")}"
password = "\${secrets:backup/password}"
max_pause = "2m"
verify_percent = 0
${drillKeys}`;
  writeFileSync(at("pc.toml"), file);
  return typed("aether run pc.toml");
}

describe.skipIf(!canRunGuests || !has("restic") || !has("swtpm"))("a machine's backup on a cluster", { timeout: 900_000 }, () => {
  beforeAll(async () => {
    buildImage();
    mkdirSync(at("repository"));
    writeFileSync(
      at("one.toml"),
      '[cluster]\nname = "local"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false',
    );
    await typed(
      "AETHER_VM_NETWORK=isolated aether cluster bootstrap one.toml && printf sesame | aether secret set backup/password -",
    );
    await typed("openssl rand -hex 32 | aether secret set pc/tpm -");
    await declare('drill_check = "test -e /dev/tpm0 && grep -q first /data/note"\ndrill_timeout = "4m"');
    await typed("aether exec pc -- sh -c 'echo first >/data/note' && aether workload backup create pc");
    await typed("aether exec pc -- sh -c 'echo second >/data/note'");
  }, 600_000);

  afterAll(async () => {
    await browser?.close();
    await shell.dispose();
  });

  it("passes a drill whose check sees the backup's data, while the machine runs on", async () => {
    expect(await typed("aether workload backup verify pc")).toMatch(/backup \w{8} passed its drill on/);
    expect(await typed("aether workload backup list pc 2>&1")).toContain("passed its drill");
    expect([await note(), await copiesOnNodes()]).toEqual(["second", "backup-copies"]);
  });

  it("gives single files", async () => {
    expect(await typed("aether workload backup show pc")).toMatch(/folder .* root\nfolder .* data/);
    expect(await typed("aether workload backup show pc data")).toMatch(/file .* data\/note/);
    expect(await typed("aether workload restore pc --path data/note --to .")).toContain("restored 1 file");
    expect(readFileSync(at("note"), "utf8")).toBe("first\n");
    expect(await typed("aether workload restore pc --path data/lost --to .", 3)).toContain("the backup has no data/lost");
    expect(existsSync(at("lost"))).toBe(false);
  });

  it.skipIf(chromiumPath === undefined)(
    "is made, tried and restored in the dashboard, which also clones the machine",
    async () => {
      browser = (await openBrowser())!;
      const tab = await Tab.open(browser, await typed("aether dashboard --print 2>/dev/null"));
      const dialog = tab.page.getByRole("dialog");
      const restores = tab.button("Restore…");
      await tab.goTo("#/workloads/pc");
      await tab.sees("The guest passed after");
      await tab.button("Back up now").click();
      await restores.nth(1).waitFor();

      await restores.last().click();
      await tab.sees(/aether workload restore pc\.0 --backup \w{8} --keep-definition/, dialog);
      await tab.sees(/pc\.0\.data: This replaces the present data/, dialog);
      expect.soft(await tab.barriers()).toEqual([]);
      await dialog.getByLabel("Type pc to confirm").fill("pc");
      await tab.confirm("Restore");
      await expect.poll(() => note(), slowly).toBe("first");

      await tab.button("Clone now…").click();
      await dialog.getByLabel("Name of the new workload").fill("twin");
      await tab.sees("aether workload clone pc.0 twin --now", dialog);
      await tab.confirm("Clone now");
      await expect.poll(() => note("twin"), slowly).toBe("first");
      await typed("aether workload stop twin");
      await tab.sees("It has no snapshots");

      await declare('drill_check = "false"\ndrill_timeout = "1s"');
      await tab.button("Run a drill…").first().click();
      await tab.confirm("Run a drill");
      await tab.sees("It failed: after 1 s");
      expect(tab.faults).toEqual([]);
    },
  );

  it("raises the alert when a scheduled drill fails", async () => {
    await declare('drill_check = "false"\ndrill_timeout = "1s"\ndrill_schedule = "* * * * *"');
    await expect.poll(() => typed("aether workload backup list pc -o json"), slowly).toMatch(/"dueAt": ?\d/);
    await expect
      .poll(() => typed("aether alert list -o json"), slowly)
      .toContain("the last drill of the backups of volume pc.0.root has failed");
    expect(await typed("aether workload backup list pc 2>&1")).toMatch(/warning: .*the drill of backup \w{8} failed: after 1 s/);
  });
});
