/** What a push runs as root on the host. Each script can be repeated. They travel on standard input, so they may hold secrets. */
import { preamble } from "@aether/cloud/internal/hosts/scripts";
import type { BlobRef, RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { stateFolder } from "../../agent/bundles/launcher/state.ts";
import { systemFolder } from "../../agent/folder.ts";
import { blobEntry, folderInDepot } from "../../host/role-bundle/layout.ts";

const unpackLauncherSource = embed(import.meta.url, "./unpack-launcher.sh");
const launchSource = embed(import.meta.url, "./launch.sh");
const joinSource = embed(import.meta.url, "./join.sh");

/** A depot's folder, with the unpacked launcher. It stays until the host is a node. */
const upload = "/var/lib/aether-bundle-upload";
const inUpload = `${preamble}mkdir -p -m 700 ${upload}\ncd ${upload}\n`;

export const factsScript =
  preamble + fillScript(embed(import.meta.url, "./facts.sh"), { agent_folder: systemFolder, state: stateFolder, upload });

export const receiveScript = inUpload + embed(import.meta.url, "./receive.sh");

export const unpackScript = (launcher: BlobRef): string =>
  inUpload +
  fillScript(unpackLauncherSource, {
    archive: blobEntry(launcher),
    digest: launcher.digest,
    state: stateFolder,
  });

export interface Launch {
  readonly verb: "install" | "stage";
  readonly index: RoleIndex;
  /** The text of an allowed_signers file. */
  readonly signers: string;
  /** NAME=VALUE. */
  readonly settings: readonly string[];
  readonly secrets: readonly (readonly [name: string, value: string])[];
}

export function launchScript({ verb, index, signers, settings, secrets }: Launch): string {
  const words = [
    ...settings.map((setting) => `--set ${quoted(setting)}`),
    ...secrets.map(([name], at) => `--secret ${quoted(name)}=$inputs/${at}`),
  ];
  return (
    inUpload +
    fillScript(launchSource, {
      signers,
      verb,
      folder: folderInDepot(upload, index),
      write_secrets: secrets.map(([, value], at) => `printf %s ${quoted(value)} >$inputs/${at}`),
      set_options: `set -- ${words.join(" ")}`,
    })
  );
}

export interface Invitation {
  readonly token: string;
  readonly addresses: readonly string[];
}

export const joinScript = (invitation: Invitation | null, timeoutMs: number): string =>
  inUpload +
  fillScript(joinSource, {
    token: invitation?.token ?? "",
    timeout_ms: timeoutMs,
    invitation: invitation === null ? [] : ["--token", "-", invitation.addresses.join(",")],
  });

export const cleanScript = `rm -rf ${upload}\n`;
