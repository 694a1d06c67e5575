import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { agentScript, removeScript, uninstallScript } from "./scripts.ts";

it("an upgraded agent's workloads are removed by the release that it runs, and else by the installed one", () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-scripts-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const installed = join(folder, "installed");
  const selected = join(folder, "releases/0.7.0+abc");
  for (const home of [installed, selected]) {
    mkdirSync(join(home, "bin"), { recursive: true });
    writeFileSync(join(home, "bin/node"), '#!/bin/sh\necho "$1"\n', { mode: 0o755 });
    writeFileSync(join(home, "aetherd.js"), "");
  }
  const script = agentScript(folder, "--remove-workloads").replace("/opt/aether", installed);
  const run = (): string => execFileSync("sh", ["-euc", script], { encoding: "utf8" }).trim();
  const select = (current: string | null): void =>
    writeFileSync(join(folder, "releases/selected.json"), JSON.stringify({ current, previous: "0.6.0+def" }, null, 2));

  expect(run()).toBe("");
  mkdirSync(join(folder, "tasks"));
  expect(run()).toBe(`${installed}/aetherd.js`);
  select(null);
  expect(run()).toBe(`${installed}/aetherd.js`);
  select("0.7.0+abc");
  expect(run()).toBe(`${selected}/aetherd.js`);
});

it("the script that removes a node is valid", () => void execFileSync("sh", ["-nc", removeScript("n1")]));

/** Runs the stored uninstaller on a host whose folders all lie below a temporary one, and which has these files. */
function uninstall(files: readonly string[], ...flags: readonly string[]) {
  const root = mkdtempSync(join(tmpdir(), "aether-uninstall-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const texts = {
    ...Object.fromEntries(files.map((file) => [file, "rows"])),
    "bin/systemctl": "#!/bin/sh\n",
    "etc/systemd/system/aetherd-agent.service": "",
    "etc/aether/installed": `path ${root}/var/lib/aether\n`,
  };
  for (const [file, text] of Object.entries(texts)) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), text, { mode: 0o755 });
  }
  const script = uninstallScript.replaceAll(/\/(?:var|etc|opt)\//g, `${root}$&`);
  const env = { PATH: `${root}/bin:/usr/bin:/bin` };
  const { status, stderr } = spawnSync("sh", ["-c", script, "uninstall.sh", ...flags], { env, encoding: "utf8" });
  return { status, stderr, left: files.filter((file) => existsSync(join(root, file))) };
}

it.each(["aether", "aetherd-agent", "aether/agent"])(
  "the uninstaller erases the volumes in /var/lib/%s only when told",
  (folder) => {
    const files = [`var/lib/${folder}/volumes/db.0.data/rows`];
    expect(uninstall(files)).toEqual({ status: 4, stderr: expect.stringMatching(/db\.0\.data.*--delete-volumes/s), left: files });
    expect(uninstall(files, "--delete-volumes")).toMatchObject({ status: 0, left: [] });
  },
);

it("the uninstaller needs no flag on a host without volumes", () => {
  expect(uninstall(["var/lib/aether/volumes/old.0.data@epoch/1.7"])).toMatchObject({ status: 0, left: [] });
});
