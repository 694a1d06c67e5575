/** Aether's Debian system, in the form of docs/internals/metal.md. */
import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { blankParameters } from "@aether/node/internal/host/boot/generations";
import { packSystem } from "@aether/node/internal/host/system-artifact/pack";
import { enginePrograms, networkPrograms, packageOf, standardPrograms } from "@aether/core/internal/config/node-programs";
import { namesDocker } from "@aether/core/internal/config/package-script";
import { runToEndSync } from "@aether/system/internal/run-to-end";
import { bundleFiles } from "../../base/bundle/bundle-files.ts";
import { cached } from "../../base/tools/cache.ts";
import { debianNeeds, suite, type Debian } from "./debian.ts";
import { packInitramfsInPieces } from "./initramfs.ts";
import { copyOwnFiles, ownFilesDigest, type OwnFile } from "./own-files.ts";
import { computeDigest, type Parts, type ReportProgress } from "./parts.ts";
import { runProgram, type Needs } from "../../base/tools/programs.ts";
import { systemChanges, withoutHaproxyService, type Changes } from "./system-changes.ts";
import { systemInit } from "./system-init.ts";
import { withoutSymbols } from "./tools.ts";
import { makeUki } from "./uki.ts";
import type { KernelName } from "./kernel.ts";

const isRoot = (): boolean => process.geteuid?.() === 0;

export const systemNeeds = (): Needs => ({
  ...debianNeeds,
  mmdebstrap: "mmdebstrap",
  mke2fs: "e2fsprogs",
  ...(isRoot() ? {} : { fakeroot: "fakeroot", newuidmap: "uidmap" }),
});

const packages = [
  ...[
    "systemd-sysv",
    "systemd-timesyncd",
    "udev",
    "dbus",
    "kmod",
    "e2fsprogs",
    "dosfstools",
    "openssh-server",
    "sudo",
    "libatomic1",
    "libstdc++6",
  ],
  // Debian's kernel has WireGuard.
  ...networkPrograms.wireguard.map((program) => packageOf(program)),
];

/** The lab's system does without them, because its emulated machines must unpack every byte. */
export function listStandardPackages(kernel: KernelName, more: readonly string[]): readonly string[] {
  if (kernel === "lab") return [];
  return [...(namesDocker(more) ? [] : enginePrograms), ...standardPrograms].map((program) => packageOf(program));
}

const cleanUp = embed(import.meta.url, "./clean-up-root.sh").trimEnd();

/** A cached tar of Debian as mmdebstrap installs it. */
export async function debianRoot(debian: Debian, more: readonly string[], report: ReportProgress): Promise<string> {
  const wanted = [...packages, ...more];
  const versions = await debian.resolve(["?essential", "apt", ...wanted]);
  const folder = await cached(debian.cache, "debian", [versions, cleanUp, debian.sourcesFile], async (temporary) => {
    // In a namespace mmdebstrap's mounts end with it, however it ends. So its mode "root" is only for a root who cannot make a namespace.
    const mode = isRoot() && runToEndSync("unshare", ["--mount", "true"], { timeout: 60_000 }).status !== 0 ? "root" : "unshare";
    const options = [`--mode=${mode}`, "--variant=apt", "--dpkgopt=force-unsafe-io", `--include=${wanted.join(",")}`];
    const hooks = ["--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr", `--customize-hook=${cleanUp}`];
    await runProgram(["mmdebstrap", ...options, ...hooks, suite, join(temporary, "root.tar"), debian.sourcesFile], {
      inform: (line) => /^I: [a-z ]+\.{3}$/.test(line) && report(line.slice(3, -3)),
      hint: "without root it needs user namespaces, and a line for you in /etc/subuid and /etc/subgid; else run this with sudo",
    });
  });
  return join(folder, "root.tar");
}

/** Builds the system, or finds it in the cache, and returns the path of its file. `more`: further Debian packages. */
export async function buildSystem(
  parts: Parts,
  more: readonly string[],
  report: ReportProgress,
  files: readonly OwnFile[] = [],
): Promise<string> {
  const { debian, tools, kernel, aether, commandLine, identity } = parts;
  const root = await debianRoot(debian, [...listStandardPackages(kernel.name, more), ...more], report);
  const changes = more.includes("haproxy") ? systemChanges[kernel.name] : withoutHaproxyService(systemChanges[kernel.name]);
  // The Node.js binary is not hashed: `identity` has its version.
  const digests = bundleFiles(aether).map(({ name, from }) => [name, from === aether.node ? "" : computeDigest(from)]);
  const inputs = [identity, root, digests, commandLine, systemInit, rootScript, changes, ownFilesDigest(files)];
  const folder = await cached(debian.cache, "system", inputs, async (temporary) => {
    report("root file system");
    await fillOverlay(join(temporary, "overlay"), parts, changes);
    await copyOwnFiles(files, join(temporary, "own"));
    await makeRoot(temporary, root, changes.removed);
    report("boot file");
    const init = { bytes: systemInit, executable: true };
    const initramfs = await packInitramfsInPieces({ ...(await tools.userland()), ...(await kernel.entries("boot")), init });
    const boot = { stub: tools.efiStub, kernel: kernel.image, initramfs };
    await writeFile(join(temporary, "boot.efi"), makeUki({ ...boot, commandLine: `${commandLine} ${blankParameters}` }));
    report("packing");
    await packSystem(temporary, { kernel: kernel.release, builtAt: new Date().toISOString(), trial: true });
  });
  return join(folder, "aether-system.tar");
}

/** All that Aether adds to Debian. */
async function fillOverlay(overlay: string, { kernel, aether }: Parts, { files, links }: Changes): Promise<void> {
  const place = async (path: string): Promise<string> => {
    await mkdir(dirname(join(overlay, path)), { recursive: true });
    return join(overlay, path);
  };
  await kernel.install("system", join(overlay, "usr"));
  for (const { name, from, executable } of bundleFiles(aether)) {
    const bytes = typeof from === "string" ? await readFile(from) : from;
    await writeFile(await place(`opt/${name}`), from === aether.node ? withoutSymbols(bytes) : bytes, {
      mode: executable ? 0o755 : 0o644,
    });
  }
  for (const [path, text] of Object.entries(files)) await writeFile(await place(path), text);
  for (const [path, target] of Object.entries(links)) await symlink(target, await place(path));
}

const rootScript = embed(import.meta.url, "./make-root.sh");

/** Writes root.ext4. */
async function makeRoot(cwd: string, debianTar: string, removed: readonly string[]): Promise<void> {
  await runProgram([...(isRoot() ? [] : ["fakeroot"]), "sh", "-ec", rootScript, "sh", debianTar, ...removed], { cwd });
}
