/** The driver for Aether's own system: a tar of a manifest, a UKI and a packed ext4 image (docs/internals/metal.md). */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createZstdDecompress } from "node:zlib";
import { builtAtIn } from "@aether/core/internal/identity/signature/subject";
import { parseJson } from "@aether/core/internal/kernel/json";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import {
  parseTarHeader,
  systemBytesMax,
  systemEntries,
  tarHeaderBytes,
} from "@aether/core/internal/metal/system-artifact/manifest";
import { espFiles, replaceFile } from "../../host/boot/esp.ts";
import { fstab, mib, planLayout } from "../disk/layout.ts";
import { writeExtent } from "../disk/write.ts";
import { InstallFault } from "../fault.ts";
import { formatData } from "./data-partitions.ts";
import type { SystemDriver, Target } from "./driver.ts";
import { nameFiles, plant, systemFiles } from "./identity.ts";
import type { SystemFile } from "./system-file.ts";

const rootParameter = "aether.root=";
const placeholder = `${rootParameter}aether-root-00000000`;

const malformed = (why: string): InstallFault =>
  new InstallFault(
    `the artifact is not one of Aether's systems: ${why}`,
    'for a disk image such as Ubuntu\'s, set contents = "cloud-init" in the profile',
  );

export async function aetherSystem(target: Target, file: SystemFile): Promise<SystemDriver> {
  const { box, plan, disk } = target;
  const layout = planLayout(plan.diskPolicy.layout, disk, target.espUuid);
  const { esp, root, data } = layout;
  const manifest = await readEntry(file, systemEntries.manifest, systemBytesMax.manifest);
  const rootBytes = parseRootBytes(manifest);
  const boot = await readEntry(file, systemEntries.boot, systemBytesMax.boot);
  const packedBytes = await nextEntry(file, systemEntries.root);
  // The kernel command line inside boot.efi has a placeholder, which is overwritten with the name of the root partition.
  if (!boot.includes(placeholder)) throw malformed(`the command line of boot.efi lacks ${placeholder}`);
  boot.write(rootParameter + root.name, boot.indexOf(placeholder), "latin1");
  for (const [key, needed, { bytes }] of [["root", rootBytes, root] as const, ["esp", boot.length + 4 * mib, esp] as const]) {
    const message = `the system needs ${bytesText(needed)} for ${key}, and gets ${bytesText(bytes)}`;
    if (needed > bytes) throw new InstallFault(message, "change `layout` or `root` in the disk policy");
  }
  const volume = { disk: disk.name, partition: root };
  return {
    builtAt: builtAtIn(manifest),
    esp,
    espLabel: "AETHER-ESP",
    espBytesUsed: boot.length,
    partitions: [esp, root, ...data],
    async write(progress) {
      await box.withDevice(volume, async (device) => {
        let written = 0;
        await pipeline(file.take(packedBytes), createZstdDecompress({ chunkSize: mib }), async (chunks) => {
          written = await writeExtent(device, { start: 0, bytes: rootBytes }, chunks, progress);
        });
        await file.verify();
        if (written !== rootBytes) throw malformed(`its root has ${written} bytes, not ${rootBytes}`);
        await box.run(["resize2fs", "-f", device]);
      });
      await formatData(target, layout);
    },
    configure: (identity) =>
      box.mounted(volume, "ext4", "rw", async (folder) => {
        const names = await nameFiles(folder, box.root, plan, identity.hostName);
        await mkdir(join(folder, "efi"), { recursive: true });
        await plant(folder, [{ path: "/etc/fstab", content: fstab(layout) }, ...names, ...systemFiles(plan, identity)]);
      }),
    async makeBootable() {
      await box.mounted({ disk: disk.name, partition: esp }, "vfat", "rw", (folder) =>
        replaceFile(folder, espFiles.fallback, boot),
      );
      return esp;
    },
  };
}

function parseRootBytes(manifest: Buffer): number {
  const fields = parseJson(manifest.toString()) as { readonly format?: unknown; readonly rootBytes?: unknown } | null | undefined;
  if (fields === undefined) throw malformed("its manifest is not JSON");
  if (typeof fields?.format === "number" && fields.format > 1)
    throw new InstallFault(`the system has format ${fields.format}, and this installer reads format 1`, "boot a newer image");
  if (!Number.isSafeInteger(fields?.rootBytes) || Number(fields?.rootBytes) <= 0)
    throw malformed("its manifest has no rootBytes");
  return Number(fields?.rootBytes);
}

/** Reads a header, and returns the entry's size. */
async function nextEntry(file: SystemFile, name: string): Promise<number> {
  const bytes = parseTarHeader(await file.read(tarHeaderBytes), name);
  if (bytes === null) throw malformed(`it lacks ${name}`);
  return bytes;
}

async function readEntry(file: SystemFile, name: string, limit: number): Promise<Buffer> {
  const bytes = await nextEntry(file, name);
  if (bytes > limit) throw malformed(`${name} is larger than ${bytesText(limit)}`);
  return (await file.read(Math.ceil(bytes / tarHeaderBytes) * tarHeaderBytes)).subarray(0, bytes);
}
