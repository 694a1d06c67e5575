/**
 * Brings Aether's program to a cloud's first machines over ssh, as own hosts get it. Their unit waits for it.
 *
 * The node's port is tried before each login. A machine that listens there has its program, from its image or from an earlier run, and
 * needs neither port 22 nor ssh.
 */
import { stat } from "node:fs/promises";
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { asAnswer, remedies } from "@aether/cloud/internal/hosts/failure";
import type { Logins } from "@aether/cloud/internal/hosts/logins";
import { dialFromHere } from "@aether/cloud/internal/hosts/port-checks";
import { lock, preamble, prepareHostScript, unpackScript } from "@aether/cloud/internal/hosts/scripts";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { installTimeoutMs } from "@aether/core/internal/config/package-script";
import { readParts } from "@aether/system/internal/read-parts";
import { prepareBundle } from "../../base/bundle/host-bundle.ts";
import { openCloudHosts } from "../../base/provider/cloud-hosts.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import type { Bootstrap } from "../provision/steps.ts";

type Report = (text: string) => void;

/** sshd from 9.8 on shuts out an address that fails to log in more often than once a second. */
const loginEveryMs = 2_000;

/** By the code of a failed login. */
const waitingTexts: Readonly<Record<string, string>> = {
  unreachable: "waiting for port 22",
  "no-ssh": "there is no ssh in PATH, so its image must have Aether",
};

export async function sendProgram(b: Bootstrap, instances: readonly Instance[]): Promise<void> {
  const { machines, logins, close } = await openCloudHosts(b.steps.journal, b.folder, b.shell, { instances, secret: b.secret });
  const hosts = machines.map(({ host }) => host).filter(({ login }) => login !== null);
  const progress = new Map<string, string>();
  try {
    await sideBySide(hosts, async (host) => {
      const report: Report = (text) => {
        if (progress.get(host.name) === text) return;
        progress.set(host.name, text);
        b.steps.inform([...progress].map(([name, words]) => `${name}: ${words}`).join(", "));
      };
      await installWhenBooted(b, logins, host, report);
      report("has Aether");
    });
  } finally {
    await close();
  }
}

/** A booting machine first takes no connection, and then shows its image's host key. So only the failure of a script is final. */
function installWhenBooted(b: Bootstrap, logins: Logins, host: Host, report: Report): Promise<null> {
  let code = "";
  const timedOut = (seen: string): Failure =>
    new Failure(exit.notReady, `Aether could not be sent to ${host.name} over ssh: ${seen}`, loginHint(code));
  return waitFor({ what: `${host.name} has Aether`, withinMs: b.waitMs, everyMs: loginEveryMs, timedOut }, async () => {
    if ((await dialFromHere(host.address, null)) === null) return { ready: null };
    const failure = await install(b, logins, host, report).catch(asAnswer);
    if (!(failure instanceof CloudFailure)) return { ready: null };
    code = failure.error.code ?? "";
    if (failure.error._tag === "Invalid" && code !== "no-ssh")
      throw new Failure(
        exit.failed,
        `${failure.error.op}: ${failure.message}`,
        `look at the machine: aether node ssh ${host.name}`,
      );
    await logins.reset(host);
    report(waitingTexts[code] ?? "waiting for its first boot");
    return { waiting: failure.message };
  });
}

async function install({ folder, shell }: Bootstrap, logins: Logins, host: Host, report: Report): Promise<void> {
  const processor = (await logins.run(host, "log in", prepareHostScript, undefined, installTimeoutMs)).trim();
  if (processor === "") return;
  report("packing Aether");
  const bundle = await prepareBundle(host, folder, processor, { env: shell.env, report });
  const input = readWithProgress(bundle.path, report);
  await logins.run(host, "install Aether", preamble + lock + unpackScript(bundle.sha256), input);
}

async function* readWithProgress(path: string, report: Report): AsyncGenerator<Uint8Array> {
  const { size } = await stat(path);
  let readBytes = 0;
  for await (const part of readParts(path)) {
    readBytes += part.length;
    report(`${Math.floor((10 * readBytes) / size) * 10}% of ${Math.ceil(size / 2 ** 20)} MiB sent`);
    yield part;
  }
}

function loginHint(code: string): string {
  if (code === "no-ssh") return `${remedies[code]}, and run this again`;
  if (code === "unreachable")
    return "open TCP port 22 to this computer in the machines' firewall, and run this again; a cluster with [cloud] bundle_url needs no port 22";
  return "the machine has not set up Aether's login: its image needs cloud-init and OpenSSH 8.4; the vendor's console shows its boot";
}
