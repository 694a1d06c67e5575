/** The keeper's processes, with a script in the place of nft. private-ports.process.test.ts tries it with the kernel. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { isAlive, processOf, sendSignal, signalGroup } from "../runtime/processes.ts";
import { startKeeper, stopKeeper } from "./keeper.ts";

it("nothing of a keeper is left at the end, also if somebody has killed its first process", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-keeper-"));
  const folder = new ProxyFolder(dataDir, "private-ports");
  onTestFinished(async () => {
    await folder.clear();
    rmSync(dataDir, { recursive: true });
  });
  const nft = ["sh", "-c", "echo $$ >>monitors; exec sleep 20"];
  const start = () => startKeeper(folder, "inet unused", "rules.nft", nft);
  const listMonitors = () => folder.read("monitors").match(/\d+/g) ?? [];

  folder.write("rules.nft", "");
  start();
  await expect.poll(listMonitors).toHaveLength(1);
  sendSignal(folder.leaderOf("proxy")?.pid ?? 0, "SIGKILL");
  await expect.poll(() => folder.runs("proxy")).toBe(false);
  start();
  await expect.poll(listMonitors).toHaveLength(2);

  await stopKeeper(folder);
  await expect.poll(() => listMonitors().filter((pid) => isAlive(processOf(Number(pid)))), { timeout: 3_000 }).toEqual([]);
});

it.each(["run", "data"])("a keeper ends by itself when its %s folder is removed", { timeout: 30_000 }, async (kind) => {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-keeper-"));
  const folder = new ProxyFolder(dataDir, "private-ports");
  folder.write("rules.nft", "");
  startKeeper(folder, "inet unused", "rules.nft", ["sh", "-c", "echo $$ >monitor; exec sleep 60"]);
  const leader = folder.leaderOf("proxy");
  onTestFinished(async () => {
    signalGroup(leader, "SIGKILL");
    await folder.clear();
    rmSync(dataDir, { recursive: true, force: true });
  });
  await expect.poll(() => folder.read("monitor")).toMatch(/\d/);
  const processes = [leader, processOf(Number(folder.read("monitor")))];

  rmSync(kind === "run" ? folder.path : dataDir, { recursive: true });
  await expect.poll(() => processes.filter((one) => isAlive(one)), { timeout: 12_000 }).toEqual([]);
});
