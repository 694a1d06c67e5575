/** `npm run installer-trial`: one lab machine gets a cloud-init image, is rescued, gets Debian twice, and is wiped. Needs root. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { waitFor } from "../../../base/terminal/wait.ts";
import { labObstacle, Tutorial } from "./tutorial.ts";

const obstacle = labObstacle();
if (obstacle !== null) {
  process.stderr.write(`error: ${obstacle}\n`);
  process.exit(1);
}
const recipe = join(import.meta.dirname, "../../../../../../fixtures/cloud-image/build.sh");
const image = execFileSync("sh", [recipe], { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).trim();
const page = new Tutorial(1, "--bond --vlan 100");
const fleetFile = join(page.shell.folder, "lab.toml");
const ok = (what: string): void => void process.stderr.write(`ok  ${what}\n`);
const partitions = (): string =>
  execFileSync("/usr/sbin/sfdisk", ["--list", "-o", "Size,Name", page.disk("box1", "ssd")], { encoding: "utf8" });

let read = 0;
/** Waits for `text` on the console, after what was last waited for. */
async function consoleSays(text: string): Promise<void> {
  read = await waitFor({ what: `the console says ${text}`, withinMs: 900_000, everyMs: 200 }, async () => {
    const said = readFileSync(join(page.files.folder, "box1/console.log"), "utf8");
    return said.includes(text, read) ? { ready: said.indexOf(text, read) + text.length } : { waiting: said.slice(-2_000) };
  });
}

async function installCloudImage(debian: string): Promise<void> {
  await page.run(`aether artifact upload ${quoted(image)} --name cloud --version 12`);
  writeFileSync(fleetFile, debian.replace(/artifact = "[^"]*"/, 'artifact = "cloud:12", contents = "cloud-init"'));
  await page.typeThrough("lab wait");
  assert.match(partitions(), /^ *7\.\dG *$/m, "cloud-init has grown the root partition");
  page.skipTo("hello.toml");
  await page.typeThrough("logs hello");
  await page.run("aether workload remove hello");
  ok("a cloud-init image runs hello, on a bond with a VLAN");
}

async function rescue(): Promise<void> {
  const before = partitions();
  await page.run("aether machine rescue lab-1");
  await consoleSays("started from the installer's copy on the disk");
  await consoleSays("rescue# ");
  await page.run("aether machine rescue lab-1 --end && aether lab wait");
  assert.equal(partitions(), before);
  ok("rescue opens a shell without a medium, and the system comes back");
}

async function reinstall(debian: string): Promise<void> {
  writeFileSync(fleetFile, debian);
  await page.run("aether apply lab.toml --yes && aether machine reinstall lab-1 --consent-wipe && aether lab wait");
  assert.match(partitions(), /aether-root-/);
  await consoleSays("installing the boot loader");
  ok("Debian replaces it");
  await page.run("aether machine reinstall lab-1 --consent-wipe --detach");
  await consoleSays("writing the system");
  await page.run("aether lab power box1 off && aether lab power box1 on");
  await consoleSays("started from the installer's copy on the disk");
  await page.run("aether lab wait");
  ok("a reinstallation goes on after a power cut, from the copy on the disk");
}

process.once("SIGINT", () => void page.close().finally(() => process.exit(130)));
try {
  await page.bootstrap(1);
  await page.typeThrough("lab up");
  const debian = readFileSync(fleetFile, "utf8");
  await installCloudImage(debian);
  await rescue();
  await reinstall(debian);
  await page.run("aether machine retire lab-1 --consent-wipe");
  assert.equal(execFileSync("/usr/sbin/wipefs", ["--no-act", page.disk("box1", "ssd")], { encoding: "utf8" }), "");
  ok("retiring it wipes the disk");
} finally {
  await page.close();
}
