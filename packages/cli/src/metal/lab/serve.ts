/** `aether __lab CLUSTER`: the process that outlives `aether lab up`. All QEMUs are its children, and end with it. */
import { spawn } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { makeOwnKey } from "@aether/node/internal/base/pki/self-signed";
import { isLock, takeLock } from "@aether/system/internal/lock";
import { ownProcess } from "@aether/system/internal/process-table";
import { connectContext, type Connection } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { bmcListener } from "./bmc.ts";
import { fenceLevelDeclarer } from "./fence-levels.ts";
import { listBoxes, labFiles, readJson, writeJson, type BmcAccess, type Lab, type LabFiles } from "./lab-file.ts";
import { Machine } from "./machine.ts";
import { gatewayCommand } from "./qemu-command.ts";
import { EthernetSwitch } from "./switch.ts";

const announceMs = 1_000;
const pollMs = 250;
const fenceLevelsMs = 3_000;

export const run: Run = async (call, shell) => {
  const files = labFiles(shell.home, call.arg("cluster"));
  const lab = await readJson<Lab>(files.lab);
  if (lab === null) throw new Failure(exit.notFound, `there is no lab in ${files.folder}`, "make one: aether lab up");
  const lock = await takeLock(files.lock, "lab", 0);
  if (!isLock(lock)) throw new Failure(exit.rejected, `process ${lock.pid} runs this lab`, "see: aether lab list");
  const ethernet = new EthernetSwitch();
  setInterval(() => ethernet.announce(), announceMs);
  const gateway = startGateway(lab, files, ethernet);
  const machines: Machine[] = [];
  const access = await listen(files, async () => {
    // `aether lab up` may have added some.
    const boxes = listBoxes((await readJson<Lab>(files.lab)) ?? lab);
    for (const box of boxes.slice(machines.length)) machines.push(new Machine(box, lab, files.folder, ethernet));
    return machines;
  });
  await writeJson(files.bmc, access);
  void keepFenceLevels(shell, lab, fenceLevelDeclarer(access, files.passwordReference), machines);
  const stop = { isAsked: false };
  for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => (stop.isAsked = true));
  while (!stop.isAsked && existsSync(files.lab) && gateway.exitCode === null && gateway.signalCode === null) await sleep(pollMs);
  await Promise.all(machines.map((machine) => machine.cut()));
  if (!existsSync(files.lab)) await rm(files.password, { force: true });
  else if (!stop.isAsked) throw new Failure(exit.failed, "the lab's gateway has ended", "start the lab again: aether lab up");
  return exit.done;
};

/** After a failure the context is read again: its certificate or its members may have changed. */
async function keepFenceLevels(
  shell: Shell,
  lab: Lab,
  declare: ReturnType<typeof fenceLevelDeclarer>,
  machines: readonly Machine[],
): Promise<never> {
  let connection = undefined as Connection | undefined;
  let lastFault = "";
  for (; ; await sleep(fenceLevelsMs)) {
    try {
      connection ??= await connectContext(chooseContext(await readContexts(shell.home), lab.context, undefined));
      await declare(
        connection.api,
        machines.map(({ box }) => box),
      );
    } catch (error) {
      if (String(error) !== lastFault) shell.err(`fence levels are not declared: ${String(error)}\n`);
      connection?.close();
      connection = undefined;
      lastFault = String(error);
    }
  }
}

function startGateway({ ports }: Lab, { folder }: LabFiles, ethernet: EthernetSwitch) {
  const [program = "", ...words] = gatewayCommand(ports);
  const gateway = spawn(program, words, { cwd: folder, stdio: ["ignore", "ignore", "inherit", "pipe"] });
  ethernet.plug({ name: "gateway", vlan: null, isUp: true, forwarded: 0, dropped: 0 }, gateway.stdio[3] as Duplex);
  return gateway;
}

async function listen(files: LabFiles, machines: () => Promise<readonly Machine[]>): Promise<BmcAccess> {
  const { key, certificate: cert } = await makeOwnKey("aether-lab");
  const server = createServer({ key, cert }, bmcListener(await readFile(files.password, "utf8"), machines));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    process: ownProcess(),
    url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    fingerprint: `sha256:${new X509Certificate(cert).fingerprint256.replaceAll(":", "").toLowerCase()}`,
  };
}
