/**
 * Carries out the cluster's order `install`. The sequence of its steps makes a power cut harmless: docs/internals/metal.md. The
 * root disk is the one that gets the system. Its EFI system partition (ESP) also gets a copy of the installer, which takes over after a
 * power cut. `box` is the machine, and `origin` the medium from which this installer was started.
 */
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { doubtAbout, guards } from "@aether/core/internal/metal/objects/disk-guards";
import { diskText, isSpared, resolveRootDisk } from "@aether/core/internal/metal/objects/disks";
import { plannedTableUuid, systemDigest, type Order } from "@aether/core/internal/metal/install-protocol/calls";
import type { InstallPlan } from "@aether/core/internal/metal/install-protocol/objects";
import { systemSubject } from "@aether/core/internal/identity/signature/subject";
import { findSubject } from "@aether/core/internal/identity/signature/declaration";
import { signatureFault, signCommand, trustInSent } from "@aether/core/internal/identity/signature/trust";
import { manifestBytesOf, systemHeadBytes } from "@aether/core/internal/metal/system-artifact/manifest";
import { espFiles, replaceFile } from "../host/boot/esp.ts";
import { findNics } from "../host/hardware/nics.ts";
import { findDisks, type FoundDisk } from "../host/hardware/disks.ts";
import { resolveLink } from "../host/hardware/sysfs.ts";
import { certificateRequest, makeKey } from "../agent/link/keys.ts";
import { createStepRunner, type Bench } from "./attempt.ts";
import { aetherEsp, disableLoaders, prefer } from "./boot-order.ts";
import { mib } from "./disk/layout.ts";
import { confirmDisk, resolveWipes, type PinnedWipe } from "./disk/pinned.ts";
import { writeTable } from "./disk/table.ts";
import { clear, signatureExtents, tableExtents, wholeDisk, wipeExtents } from "./disk/wipe.ts";
import { faultText, InstallFault } from "./fault.ts";
import { aetherSystem } from "./systems/aether-system.ts";
import { cloudImage } from "./systems/cloud-image.ts";
import type { SystemDriver, Target } from "./systems/driver.ts";
import { makeIdentity } from "./systems/identity.ts";
import { nixos } from "./systems/nixos.ts";
import { makeHostKey } from "./systems/ssh-host-key.ts";
import { SystemFile } from "./systems/system-file.ts";
import { returnAfterPowerCut, wipeDisk } from "./wipe-order.ts";

type InstallOrder = Order & { readonly order: "install" };

export async function install(bench: Bench, order: InstallOrder): Promise<void> {
  const { plan, assignment, secrets } = order;
  const { box, cluster, inform } = bench;
  const disks = await findDisks(box.root);
  const resolved = resolveRootDisk(
    plan.diskPolicy,
    disks.map(({ facts }) => facts),
  );
  const id = "fault" in resolved ? null : resolved.id;
  const { attempt } = await cluster.call("begin", { plan: plan.digest, token: secrets.installToken, disk: id, userData: true });
  const step = createStepRunner(bench, plan.digest);
  const digest = systemDigest(plan.system);
  const file = new SystemFile(cluster.download(digest, plan.systemBytes ?? 0), digest);
  try {
    const doing = `installing the profile ${plan.profile} as node ${assignment.node}, attempt ${attempt}`;
    const { target, driver, root, others } = await step("check", doing, async () => {
      await checkSignatures(order, file);
      return check(bench, plan, id, disks, file);
    });
    const { disk } = target;
    await returnAfterPowerCut(bench, disks);
    await step("partition", `partitioning ${diskText(disk.facts)}`, () => partition(bench, plan, driver, root));
    await step("wipe", "clearing older systems", async (progress) => {
      await disableOlderSystems(bench, plan, disks, disk);
      for (const other of others) await wipeDisk(bench, other, progress);
      if (root.wipe !== "erase") return;
      await confirmDisk(box, root);
      // The root disk is erased last, around the new table and the ESP, which has the installer's copy by now.
      await clear(disk, [wholeDisk(disk)], [driver.esp, ...tableExtents(disk)], progress);
    });
    await step("write", "writing the system", (progress) => confirmDisk(box, root).then(() => driver.write(progress)));
    await step("identity", "planting the identity", async () => {
      const key = makeKey();
      const hostKey = makeHostKey();
      const credentials = await cluster.call("certify", {
        plan: plan.digest,
        request: await certificateRequest(key, assignment.node),
        hostKey: hostKey.publicKey,
      });
      const identity = await makeIdentity(
        plan,
        driver.esp.uuid,
        { key, credentials, addresses: bench.addresses },
        driver.builtAt,
        hostKey,
      );
      await driver.configure({
        ...identity,
        ...(secrets.userData !== undefined && { userData: Buffer.from(secrets.userData, "base64") }),
      });
      inform(`the SSH host key is ${identity.hostKey.fingerprint}`);
    });
    await step("boot-loader", "installing the boot loader", async () => {
      await prefer(box, "system", disk, await driver.makeBootable()).catch((error: unknown) => inform(noEntry(error)));
    });
    await cluster.call("receipt", { plan: plan.digest, disk: plan.root, system: digest });
    inform("installed");
  } finally {
    void file.close().catch(() => undefined);
  }
}

const noEntry = (error: unknown): string => `the firmware takes no boot entry (${faultText(error)}); set its boot order by hand`;

/** The signature covers a flake's commit, or the file's digest, which the drivers verify before anything opens what they have written. */
async function checkSignatures({ plan, trust }: InstallOrder, file: SystemFile): Promise<void> {
  if (trust === undefined) return;
  const subject =
    plan.system.driver === "nixos"
      ? findSubject(trustInSent(trust), plan.system, trust.now)
      : systemSubject(plan.system.digest, manifestBytesOf(await file.peek(systemHeadBytes)));
  const why = signatureFault(trustInSent(trust), subject, trust.now);
  if (why !== null) throw new InstallFault(why, `to sign it: ${signCommand(subject)}`);
}

/**
 * Checks that the machine still fits the plan, and opens the system's driver. It writes nothing. `id` is the disk that the root hints
 * choose now.
 */
async function check(
  { box, origin, reported }: Bench,
  plan: InstallPlan,
  id: string | null,
  disks: readonly FoundDisk[],
  file: SystemFile,
) {
  // `reported` is emptied, so that only the first attempt compares the disks with what this boot has reported.
  const [root, ...others] = resolveWipes(plan, disks, reported.splice(0));
  if (root === undefined || id !== plan.root || plan.wipes[0]?.id !== id)
    throw new InstallFault(`the root hints no longer choose ${plan.root}`, "check the disks, and boot the machine again");
  const all = disks.map(({ facts }) => facts);
  const spared = others.find((other) => isSpared(plan.diskPolicy, other.disk.facts, all));
  if (spared !== undefined)
    throw new InstallFault(
      `the disk policy spares ${spared.disk.facts.name}, which the plan wipes`,
      "check the policy, and boot the machine again",
    );
  if (resolveLink(box.root, "sys/firmware/efi") === "")
    throw new InstallFault("the machine was not started by UEFI", "turn off legacy boot (CSM) in the firmware");
  const macs = findNics(box.root).map(({ mac }) => mac);
  const lost = plan.network.cards.find((mac) => !macs.includes(mac));
  if (lost !== undefined) throw new InstallFault(`the plan's NIC ${lost} is gone`, "check the NICs, and boot the machine again");
  const { disk } = root;
  const target: Target = {
    box,
    plan,
    disk,
    kept: disks.filter((each) => each !== disk && !each.facts.bootMedium && !others.some((other) => other.disk === each)),
    // If this installer runs from the root disk's ESP, the new ESP keeps its GUID, by which `partition` knows that it may stay.
    espUuid: origin.esp !== null && aetherEsp(disk)?.uuid === origin.esp ? origin.esp : randomUUID(),
    installerBytes: origin.image?.length ?? 0,
  };
  const { system } = plan;
  const opening =
    system.driver === "nixos" ? nixos(target, system) : (system.contents === "aether" ? aetherSystem : cloudImage)(target, file);
  return { target, driver: await opening, root, others };
}

/** Afterwards the disk starts the installer's copy, and nothing else. The ESP from which this installer runs is kept if it can be. */
async function partition(
  { box, origin, inform }: Bench,
  plan: InstallPlan,
  driver: SystemDriver,
  root: PinnedWipe,
): Promise<void> {
  await confirmDisk(box, root);
  const { disk, wipe } = root;
  const { esp, espLabel, partitions } = driver;
  const volume = { disk: disk.name, partition: esp };
  const old = disk.contents?.partitions.find(({ uuid }) => uuid === esp.uuid);
  const isSameEsp = old?.start === esp.start && old.bytes === esp.bytes && old.signature?.label === espLabel;
  const isEspKept = wipe === "metadata" && isSameEsp;
  if (isEspKept) await disableLoaders(box, disk);
  const stale = [...wipeExtents(disk, "metadata"), ...partitions.flatMap(signatureExtents), ...(wipe === "erase" ? [esp] : [])];
  // The last argument is what `clear` spares.
  await clear(disk, isEspKept ? stale : [...stale, ...tableExtents(disk)], isEspKept ? [esp, ...tableExtents(disk)] : []);
  await writeTable(box, disk, partitions, plannedTableUuid(plan.digest));
  if (!isEspKept)
    await box.withDevice(volume, (device) => box.run(["mkfs.vfat", "-F", "32", "-n", espLabel, ...clusterOption(disk), device]));
  const { image, access } = origin;
  const hasRoom = image !== null && image.length + driver.espBytesUsed + 8 * mib <= esp.bytes;
  await box.mounted(volume, "vfat", "rw", async (folder) => {
    for (const name of await readdir(folder)) if (name !== "EFI") await rm(join(folder, name), { recursive: true });
    if (!hasRoom) return rm(join(folder, espFiles.installer), { force: true });
    if (!existsSync(join(folder, espFiles.installer))) await replaceFile(folder, espFiles.installer, image);
    if (access !== null) await replaceFile(folder, espFiles.settings, access);
  });
  if (hasRoom) await prefer(box, "installer", disk, esp).catch((error: unknown) => inform(noEntry(error)));
  else inform(`${image === null ? "no boot medium is found" : "the ESP is too small"}: the disk gets no copy of the installer`);
}

/** FAT32 needs 65,525 clusters, which a small partition with large sectors has only at one sector each. */
const clusterOption = ({ sectorBytes }: FoundDisk): readonly string[] => (sectorBytes > 512 ? ["-s", "1"] : []);

/** Disables the boot loaders of Aether's older systems on other disks. Systems that Aether did not install are left alone. */
async function disableOlderSystems(
  { box, inform }: Bench,
  { diskPolicy }: InstallPlan,
  disks: readonly FoundDisk[],
  root: FoundDisk,
): Promise<void> {
  const all = disks.map(({ facts }) => facts);
  for (const disk of disks.filter((other) => other !== root)) {
    const { facts } = disk;
    if (aetherEsp(disk) === undefined) continue;
    const mayBeProtected = diskPolicy.protect.some(
      (hints) => guards(hints, facts) || doubtAbout(hints, facts, all) !== undefined,
    );
    const isBarred = facts.bootMedium || facts.readOnly || mayBeProtected;
    const older = `the older system on ${facts.name}`;
    if (isBarred) inform(`${older} is protected, and stays bootable`);
    else
      await disableLoaders(box, disk).then(
        () => inform(`${older} no longer boots`),
        (error: unknown) => inform(`${older} may still boot: ${faultText(error)}`),
      );
  }
}
