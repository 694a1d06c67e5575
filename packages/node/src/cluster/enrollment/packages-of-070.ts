/** The frozen script in the user data of 0.7.0. An attempt of that release is recognised by its digest, so this text must not change. */
import type { NetworkTools } from "@aether/core/internal/config/network-settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";

const packagesOf070Source = embed(import.meta.url, "./packages-of-070.sh");
const wireguardOf070Source = embed(import.meta.url, "./wireguard-of-070.sh");

type Tools = Exclude<NetworkTools, "none">;

export const installPackagesScript = (tools: Tools): string =>
  fillScript(packagesOf070Source, {
    need_wireguard: tools === "wireguard" ? wireguardOf070Source : "",
  }).trimEnd();
