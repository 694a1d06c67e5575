/** `aether lab up`. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { copyFile, readFile, writeFile } from "node:fs/promises";
import { freemem } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { memberRegistryOf } from "@aether/cloud/internal/local/layout";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { kvmWorks } from "@aether/node/internal/agent/workloads/runtime/vm/kvm";
import { writeDurably } from "@aether/system/internal/durable-file";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { alone } from "../../base/tools/cache.ts";
import { imageNeeds, writeImage } from "../image/generic-image.ts";
import { debianOptions, integerIn } from "../image/options.ts";
import type { Parts } from "../image/parts.ts";
import { requirePrograms } from "../../base/tools/programs.ts";
import { steps } from "../image/steps.ts";
import { provideSystem, systemSteps } from "../image/system-command.ts";
import { systemNeeds } from "../image/system.ts";
import { createToken, memberAddresses, requireImageTokens } from "../image/tokens.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { startLab, withBmc } from "./client.ts";
import { exampleFleet, systemName } from "./example.ts";
import {
  listBoxes,
  labFiles,
  labNetwork,
  machinesMax,
  readJson,
  writeJson,
  type Lab,
  type LabFiles,
  type Wiring,
} from "./lab-file.ts";
import { labNeeds } from "./qemu-command.ts";

type Wanted = Wiring & Pick<Lab, "machines">;

const tokenMs = 30 * 86_400_000;

export const run: Run = (call, shell) => {
  const given = { machines: integerIn(call, "machines", 1, machinesMax), vlan: integerIn(call, "vlan", 1, 4_094) };
  requirePrograms({ ...labNeeds, ...imageNeeds("iso"), ...systemNeeds() });
  return withConnection(call, shell, async (connection) => {
    const cluster = connection.context.cluster.name;
    const ports = await memberPorts(connection, shell.home);
    await requireImageTokens(connection.api);
    const files = labFiles(shell.home, cluster);
    return alone(join(files.folder, "up"), async () => {
      const old = await readJson<Lab>(files.lab);
      const wanted = chooseLabSize(old, given, call);
      // Each new machine takes 1 GiB.
      const gib = wanted.machines - (old?.machines ?? 0);
      if (gib * 2 ** 30 > freemem()) shell.err(`warning: the machines take ${gib} GiB of memory, and less is free\n`);
      const step = steps([...systemSteps, "make the generic image", "switch the machines on"], shell);
      const options = { ...debianOptions(call, shell), kernel: "lab", name: systemName, more: [] } as const;
      const { parts, system } = await provideSystem(connection, shell, step, options);
      const lab = await step(
        async () => (old === null ? createLab(connection, files, parts, wanted, ports) : { ...old, machines: wanted.machines }),
        ({ tokenId }) => `token ${tokenId}`,
      );
      await writeJson(files.lab, lab);
      await step(
        () => powerOn(lab, files, cluster, shell),
        () => `${counted(lab.machines, "machine")}, ${lab.hasKvm ? "with KVM" : "emulated: KVM does not work here"}`,
      );
      const fleetFile = lab.fleetFile !== null && existsSync(lab.fleetFile) ? lab.fleetFile : files.example;
      const machines = listBoxes(lab).map(({ name, ...box }) => ({ box: name, ...box }));
      printResult(call, shell, { machines, kvm: lab.hasKvm, system, fleetFile }, nextSteps(lab, fleetFile));
      return exit.done;
    });
  });
};

/** The members' ports. Refuses a cluster that does not run on this computer's loopback. */
async function memberPorts({ api, context }: Connection, home: string): Promise<readonly number[]> {
  const places = (await memberAddresses(api)).map(parseAddress);
  const isHere = existsSync(memberRegistryOf(clusterFolder(home, context.cluster.name).root));
  if (isHere && places.every((place) => place?.host === "127.0.0.1")) return places.map((place) => place?.port ?? 0);
  const message = `the lab needs a cluster on this computer's loopback, and ${context.cluster.name} is none`;
  throw new Failure(exit.rejected, message, "make one in an empty folder: aether cluster bootstrap");
}

/** A lab that exists can only grow. */
function chooseLabSize(
  old: Lab | null,
  { machines, vlan }: Record<"machines" | "vlan", number | undefined>,
  call: Invocation,
): Wanted {
  if (old === null) return { machines: machines ?? 1, bond: call.switched("bond"), vlan: vlan ?? null };
  const refusal = (message: string) => new Failure(exit.rejected, message, "to start from scratch, first: aether lab down");
  if ((machines ?? old.machines) < old.machines) throw refusal(`the lab has ${old.machines} machines already`);
  const isOtherVlan = vlan !== undefined && vlan !== old.vlan;
  if ((call.switched("bond") && !old.bond) || isOtherVlan) throw refusal("the lab exists, with another network");
  return { ...old, machines: machines ?? old.machines };
}

async function createLab(
  connection: Connection,
  files: LabFiles,
  parts: Parts,
  wanted: Wanted,
  ports: readonly number[],
): Promise<Lab> {
  const token = await createToken(connection, machinesMax, tokenMs);
  const network = { bond: wanted.bond ? { mode: "active-backup" } : undefined, vlan: wanted.vlan ?? undefined };
  const addresses = ports.map((port) => `${labNetwork.members}:${port}`);
  await writeImage(parts, { addresses, token: token.text, network, lldpSeconds: 10 }, files.image, "iso");
  await copyFile(parts.tools.pathOf("busybox"), join(files.folder, "busybox"));
  await writeDurably(files.password, randomBytes(16).toString("hex"), 0o600);
  await writeFile(files.example, exampleFleet(wanted));
  return {
    format: 1,
    id: randomBytes(2).toString("hex"),
    context: connection.context.name,
    ...wanted,
    hasKvm: await kvmWorks(files.folder),
    ports,
    tokenId: token.id,
    fleetFile: await writeExample(exampleFleet(wanted), resolve("lab.toml")),
  };
}

/** Writes the example unless the file exists. Returns its path, or null if it cannot be written or has other content. */
async function writeExample(text: string, file: string): Promise<string | null> {
  await writeFile(file, text, { flag: "wx" }).catch(() => undefined);
  return (await readFile(file, "utf8").catch(() => null)) === text ? file : null;
}

async function powerOn(lab: Lab, files: LabFiles, cluster: string, shell: Shell): Promise<void> {
  await startLab(files, cluster, shell);
  await withBmc(files, async (bmc) => {
    for (const box of listBoxes(lab)) await bmc.reset(box, "On");
    // QEMU refuses a command line at once. `lab list` and `lab wait` show later failures.
    await sleep(500);
    for (const box of listBoxes(lab)) {
      const { fault } = (await bmc.read(box)).Oem.Aether;
      if (fault !== null)
        throw new Failure(exit.failed, `${box.name} did not start: ${printable(fault)}`, "remove the cause, then: aether lab up");
    }
  });
}

function nextSteps({ machines }: Lab, fleetFile: string): string {
  const file = fleetFile === resolve("lab.toml") ? "lab.toml" : shellWord(fleetFile);
  return [
    `${counted(machines, "machine")} on. To install Debian and make each a node:`,
    "",
    `  aether apply ${printable(file)}`,
    "  aether lab wait",
  ].join("\n");
}
