/** Brings a system into the host's Nix store. */
import { existsSync } from "node:fs";
import { mkdir, realpath, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isFlakeLocked, nixFeatures, systemInstallable, unlockedFlakeHint } from "@aether/core/internal/metal/objects/flake";
import type { Call, DriverHost, OrderFor } from "../driver.ts";
import { buildLinkOf, keyOf } from "./generations.ts";
import { causeIn, commandOf, programOf, runShort } from "./programs.ts";

type System = OrderFor<"nixos">["system"];

/** What `nix build` takes. Throws where two nodes could get different systems. */
export function installableOf({ id, flake, attribute, storePath }: System): string {
  if (storePath !== undefined) return storePath;
  if (flake === undefined || attribute === undefined)
    throw new Error(`it no longer keeps the system ${id}; deploy that one again`);
  if (!isFlakeLocked(flake)) throw new Error(`the flake ${flake} can change between two nodes; ${unlockedFlakeHint}`);
  return systemInstallable(flake, attribute);
}

/** Returns the store path. Nix keeps what it has finished, so a second call goes on. */
export async function fetchSystem(host: DriverHost, system: System, call: Call): Promise<string> {
  return buildAndVerify(host, system, call).catch(async (error: unknown) => {
    // Without its link, Nix's garbage collector can remove the refused system.
    await rm(buildLinkOf(host, system.id), { force: true });
    throw error;
  });
}

async function buildAndVerify(host: DriverHost, system: System, call: Call): Promise<string> {
  const { id, storePath, cache, cacheKeys = [] } = system;
  const nix = programOf(host, "nix");
  const link = buildLinkOf(host, id);
  const keys = cacheKeys.join(" ");
  // Otherwise Nix remembers for an hour that a cache lacked a path, and for a month how it was signed.
  const settings = [...nixFeatures, "--narinfo-cache-negative-ttl", "0", "--narinfo-cache-positive-ttl", "0"];
  const caches = cache === undefined ? [] : ["--extra-substituters", cache];
  const trust = ["--option", "require-sigs", "true", ...(keys === "" ? [] : ["--extra-trusted-public-keys", keys])];
  // An input that the lock file lacks would be resolved by each node for itself.
  const build = ["build", "--no-update-lock-file", "--out-link", link, installableOf(system)];
  await mkdir(dirname(link), { recursive: true });
  call.waits?.(storePath === undefined ? "Nix builds the system" : "Nix fetches the system");
  const command = commandOf(host, nix, ...settings, ...caches, ...trust, ...build);
  const { code, output } = await host.runDetached(`nix-build-${keyOf(id)}`, command, call.signal);
  const hint =
    storePath === undefined ? "" : "; it must be in a cache, and signed by a key of cache_keys or of the host's nix.conf";
  if (code !== 0) throw new Error(`Nix cannot get the system: ${causeIn(output)}${hint}`);
  const path = await realpath(link);
  if (storePath !== undefined && keys !== "") {
    // The build also takes a path that another cache has signed, or that is in the store already.
    const verify = [
      "store",
      "verify",
      "--no-contents",
      "--sigs-needed",
      "1",
      ...(cache === undefined ? [] : ["--substituter", cache]),
    ];
    await runShort(
      host,
      "find a signature by a key of cache_keys",
      nix,
      ...settings,
      "--trusted-public-keys",
      keys,
      ...verify,
      path,
    );
  }
  if (!existsSync(join(path, "bin/switch-to-configuration")))
    throw new Error(`${path} is no NixOS system: it has no bin/switch-to-configuration`);
  // Nix does not sync what it writes, and a reboot that fails may be a reset.
  await runShort(host, "sync the store", programOf(host, "sync"), "-f", path);
  return path;
}
