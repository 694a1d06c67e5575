/** How the `aether lab` commands start the lab's background process, and call the BMC that it serves. */
import { spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { redfish } from "@aether/node/internal/fencing/devices/redfish/service";
import { realPace, Session } from "@aether/node/internal/fencing/bmc/session";
import { isAlive } from "@aether/system/internal/process-table";
import { resolveContext } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { resetAction, systemsLink, type SystemResource } from "./bmc.ts";
import { bmcUser, listBoxes, labFiles, readJson, type BmcAccess, type Box, type Lab, type LabFiles } from "./lab-file.ts";

export interface FoundLab {
  readonly lab: Lab;
  readonly files: LabFiles;
}

export async function findLab(call: Invocation, shell: Shell): Promise<FoundLab> {
  const { name } = (await resolveContext(call, shell)).cluster;
  const files = labFiles(shell.home, name);
  const lab = await readJson<Lab>(files.lab);
  if (lab === null) throw new Failure(exit.notFound, `cluster ${name} has no lab`, "make one: aether lab up --machines 2");
  return { lab, files };
}

export function findBox(lab: Lab, name: string): Box {
  const boxes = listBoxes(lab);
  const box = boxes.find((one) => [one.name, one.serial.toLowerCase()].includes(name.toLowerCase()));
  if (box !== undefined) return box;
  throw new Failure(exit.notFound, `the lab has no host ${printable(name)}`, `it has ${boxes.map((one) => one.name).join(", ")}`);
}

/** Null unless the lab's process runs. */
export async function runningBmc(files: LabFiles): Promise<BmcAccess | null> {
  const access = await readJson<BmcAccess>(files.bmc).catch(() => null);
  return access !== null && isAlive(access.process) ? access : null;
}

export async function startLab(files: LabFiles, cluster: string, shell: Shell): Promise<void> {
  if ((await runningBmc(files)) !== null) return;
  const log = openSync(files.log, "w", 0o600);
  const env = { ...shell.env, AETHER_HOME: shell.home };
  const child = spawn(process.execPath, [process.argv[1] ?? "", "__lab", cluster], {
    cwd: "/",
    env,
    detached: true,
    stdio: ["ignore", log, log],
  });
  closeSync(log);
  child.unref();
  await waitFor({ what: "the lab's process starts", withinMs: 60_000, hint: `see ${files.log}` }, async () => {
    if ((await runningBmc(files)) !== null) return { ready: null };
    if (child.exitCode === null) return { waiting: "it does not listen" };
    throw new Failure(exit.failed, `the lab's process has ended: ${printable(readFileSync(files.log, "utf8").trim())}`, "");
  });
}

export interface Bmc {
  read(box: Box): Promise<SystemResource>;
  readAll(boxes: readonly Box[]): Promise<readonly SystemResource[]>;
  reset(box: Box, type: string): Promise<unknown>;
  bootFromMedium(box: Box): Promise<unknown>;
  setLink(box: Box, nic: number, isUp: boolean): Promise<unknown>;
}

export async function withBmc<A>(files: LabFiles, use: (bmc: Bmc) => Promise<A>): Promise<A> {
  const access = await runningBmc(files);
  if (access === null)
    throw new Failure(exit.notReady, "the lab does not run, so its machines are off", "start it: aether lab up");
  const login = { ...access, user: bmcUser, password: readFileSync(files.password, "utf8") };
  const session = new Session(login, redfish, new AbortController().signal, realPace);
  const send = (method: "GET" | "POST" | "PATCH", { name }: Box, below: string, body?: object) =>
    session.send({ method, link: `${systemsLink}/${name}/${below}`, body }).catch((error: Error) => {
      throw new Failure(exit.failed, error.message, `see ${files.log}`);
    });
  const read = async (box: Box) => (await send("GET", box, "")).body as SystemResource;
  try {
    return await use({
      read,
      async readAll(boxes) {
        const systems: SystemResource[] = [];
        for (const box of boxes) systems.push(await read(box));
        return systems;
      },
      reset: (box, ResetType) => send("POST", box, resetAction, { ResetType }),
      bootFromMedium: (box) =>
        send("PATCH", box, "", { Boot: { BootSourceOverrideTarget: "Cd", BootSourceOverrideEnabled: "Once" } }),
      setLink: (box, Card, Up) => send("POST", box, "Actions/Oem/Aether.SetLink", { Card, Up }),
    });
  } finally {
    await session.close();
  }
}
