/** Installs NixOS with plain Nix, which `aether image build --nix` puts into a root of its own. It does the work of nixos-install(8). */
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { lockFlakeWords, nixFeatures, systemInstallable } from "@aether/core/internal/metal/objects/flake";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { Host } from "../../host/boot/host.ts";

export const nixRootFolder = "opt/nix-root";
const profile = "/nix/var/nix/profiles/system";

const enterScript = embed(import.meta.url, "./enter-root.sh");

const enter = (root: string, binds: Readonly<Record<string, string>>, ...settings: string[]): readonly string[] => [
  "env",
  ...settings,
  ...["unshare", "-m", "sh", "-ec", enterScript, "sh", root],
  ...Object.entries(binds).flatMap(([place, folder]) => [folder, place]),
  "--",
];

const nixSettings = ["HOME=/tmp/home", "TMPDIR=/tmp"];

/** Returns the flake's locked reference. It fetches the flake, so a wrong one is known before a disk is touched. */
export async function resolveFlake(box: Host, flake: string): Promise<string> {
  const root = join(box.root, nixRootFolder);
  await writeFile(join(root, "etc/resolv.conf"), (await readIfThere(join(box.root, "etc/resolv.conf"))) ?? "");
  const metadata = await box.run([...enter(root, {}, ...nixSettings), "/usr/bin/nix", ...lockFlakeWords(flake)]);
  return (JSON.parse(metadata) as { readonly url?: string }).url ?? flake;
}

/** Builds the system into the file system at `target`, where Nix's temporary files go too: the installer's own root is memory. */
export async function buildSystem(box: Host, target: string, flake: string, attribute: string): Promise<void> {
  const scratch = join(target, ".aether-install");
  const inRoot = enter(join(box.root, nixRootFolder), { nix: join(target, "nix"), tmp: scratch }, ...nixSettings);
  const build = ["build", "--no-write-lock-file", "--out-link", "/tmp/system", systemInstallable(flake, attribute)];
  await box.run([...inRoot, "/usr/bin/nix", ...nixFeatures, ...build]);
  await box.run([...inRoot, "/usr/bin/nix-env", "--profile", profile, "--set", "/tmp/system"]);
  await rm(scratch, { recursive: true });
  // switch-to-configuration refuses a root without /etc/NIXOS.
  await mkdir(join(target, "etc"), { recursive: true });
  await writeFile(join(target, "etc/NIXOS"), "");
}

/** `esp` is where the EFI system partition is mounted. */
export async function installBootLoader(box: Host, target: string, esp: string): Promise<void> {
  const path = `PATH=${profile}/sw/bin:/usr/sbin:/usr/bin:/sbin:/bin`;
  const inSystem = enter(target, { boot: esp }, path, "IN_NIXOS_ENTER=1", "NIXOS_INSTALL_BOOTLOADER=1");
  // These two commands make /etc and /tmp. Parts of both fail outside a booted system, which nixos-enter(8) ignores too.
  for (const command of [[`${profile}/activate`], [`${profile}/sw/bin/systemd-tmpfiles`, "--create", "--remove", "-E"]])
    await box.run([...inSystem, ...command]).catch(() => undefined);
  await box.run([...inSystem, `${profile}/bin/switch-to-configuration`, "boot"]);
}
