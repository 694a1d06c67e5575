/** Scripts stand in for podman and the firewall. The rented servers' journey flushes real rules. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { taskAt } from "../../private-ports/testing/rig.ts";
import { makeRunFolder } from "../launcher.ts";
import { amendNetavark } from "./amend-netavark.ts";
import { readAddresses } from "./podman-firewall.ts";
import { PodmanRules } from "./podman-rules.ts";
import { pidFile } from "./podman.ts";

vi.mock("./amend-netavark.ts", { spy: true });

/** This process stands in for the container. */
const [address = "10.89.0.2"] = readAddresses(process.pid);
const wholeRules = [
  `-A POSTROUTING -s ${address}/32 -j NETAVARK-1D8721804F16F`,
  `-A NETAVARK-DN-1 -p tcp --dport 25432 -j DNAT --to-destination ${address}:5432`,
  `-A NETAVARK_FORWARD -s ${address}/32 -j ACCEPT`,
].join("\n");

/** A node with a container for each pid, whose rules are gone. `restored` is what iptables lists after a reload. */
function flushedNode(restored: string, pids: readonly number[] = [process.pid]) {
  const folder = mkdtempSync(join(tmpdir(), "aether-podman-"));
  const runFolders: string[] = [];
  const tasks = pids.map((pid) => {
    const task = taskAt(25_432, {}, { kind: "container", folder: join(folder, String(pid)) });
    mkdirSync(task.folder);
    runFolders.push(makeRunFolder(task));
    writeFileSync(pidFile(task), String(pid));
    return task;
  });
  const scripts = {
    podman: `rm podman.fails && exit 1; echo "$*" >>reloads; echo "${restored}" >rules`,
    iptables: `case "$*" in *" -I "*) echo "$*" >>insertions; exit;; *nat*) rm iptables.fails && exit 1;; esac; cat rules`,
    nft: `case "$*" in delete*) echo "$*" >>reloads;; *) cat table;; esac`,
  };
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(folder, name), `#!/bin/sh\ncd ${folder}\n${script}`, { mode: 0o700 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    for (const path of [folder, ...runFolders]) rmSync(path, { recursive: true });
  });
  const warn = vi.fn<(why: string) => void>();
  return {
    rules: new PodmanRules(folder, () => tasks, warn),
    warn,
    load: (rules: string) => writeFileSync(join(folder, "rules"), rules),
    loadNftables: (table: string) => writeFileSync(join(folder, "table"), table),
    readReloads: () => textIn(join(folder, "reloads")),
    readInsertions: () => textIn(join(folder, "insertions")),
    flush: () => rmSync(join(folder, "rules")),
    failOnce: (program: string) => writeFileSync(join(folder, `${program}.fails`), ""),
    countReloads: () => textIn(join(folder, "reloads")).match(/network reload/g)?.length,
  };
}

describe.skipIf(process.getuid?.() !== 0)("a container's network", () => {
  it("is reloaded after each flush, also if no check lies between a reload and the next flush", async () => {
    const { rules, flush, countReloads } = flushedNode(wholeRules);
    await rules.check();
    flush();
    await rules.check();
    await rules.check();
    expect(countReloads()).toBe(2);
  });

  it("is reloaded at the next check if podman has failed", async () => {
    const { rules, failOnce, countReloads } = flushedNode(wholeRules);
    failOnce("podman");
    await expect(rules.check()).rejects.toThrow("podman");
    await rules.check();
    expect(countReloads()).toBe(1);
  });

  it("is reloaded again after a failure, although a neighbour's reload has brought back the rules", async () => {
    const { rules, failOnce, countReloads } = flushedNode(wholeRules, [process.ppid, process.pid]);
    failOnce("podman");
    await expect(rules.check()).rejects.toThrow("podman");
    expect(countReloads()).toBe(1);
    await rules.check();
    await rules.check();
    expect(countReloads()).toBe(2);
  });

  it("is isolated again when the firewall loads a copy that has only podman's rules", async () => {
    const { rules, load, readInsertions, countReloads } = flushedNode(wholeRules);
    const ofPodman = `-P FORWARD ACCEPT\n-A FORWARD -j NETAVARK_FORWARD\n${wholeRules}`;
    load(`${ofPodman}\n-A FORWARD -m comment --comment aether-isolation`);
    await rules.check();
    expect(readInsertions()).toBe("");
    load(ofPodman);
    await rules.check();
    expect(readInsertions()).toContain("--comment aether-isolation -j NETAVARK_ISOLATION_1");
    expect(countReloads()).toBeUndefined();
  });

  it("is reloaded after the deletion of a chain that a flush has emptied", async () => {
    const { rules, loadNftables, readReloads } = flushedNode(wholeRules);
    loadNftables("table inet netavark {\n\tchain nv_11111111_10_89_1_0_nm24 {\n\t}\n}");
    await rules.check();
    expect(readReloads()).toMatch(/^delete chain inet netavark nv_11111111_10_89_1_0_nm24\nnetwork reload/);
  });

  it("is amended again after a reload, which may have made its bridge anew", async () => {
    const { rules, countReloads } = flushedNode(wholeRules);
    const reloadsSeen: number[] = [];
    const noteReloads = async (): Promise<null> => {
      reloadsSeen.push(countReloads() ?? 0);
      return null;
    };
    await vi.mocked(amendNetavark).withImplementation(noteReloads, () => rules.check());
    expect(reloadsSeen).toEqual([0, 1]);
  });

  it("is reloaded on a node that lacks a program, and the lack is reported once", async () => {
    const { rules, warn, countReloads } = flushedNode(wholeRules);
    await vi.mocked(amendNetavark).withImplementation(
      async () => "ip is not installed",
      async () => {
        await rules.check();
        await rules.check();
      },
    );
    expect(warn).toHaveBeenCalledExactlyOnceWith("ip is not installed");
    expect(countReloads()).toBe(1);
  });

  it("is left alone if only one listing of the rules has failed", async () => {
    const { rules, failOnce, countReloads } = flushedNode(wholeRules);
    await rules.check();
    failOnce("iptables");
    await rules.check();
    expect(countReloads()).toBe(1);
  });

  it("is not reloaded again if that has not helped", async () => {
    const { rules, countReloads } = flushedNode("");
    await rules.check();
    await rules.check();
    expect(countReloads()).toBe(1);
  });
});
