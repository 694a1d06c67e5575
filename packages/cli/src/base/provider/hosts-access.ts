/** A cluster's hosts as this command reaches them: with the person's ssh, and their terminal for questions. */
import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { Logins, type Terminal } from "@aether/cloud/internal/hosts/logins";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { toFailure } from "./provider-call.ts";
import type { ClusterFolder } from "../home/home.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { noteIfSlow } from "../terminal/progress.ts";
import { keepScreen, whileAsking } from "../terminal/questions.ts";
import { commandShell, type Shell } from "../terminal/shell.ts";
import { prepareBundle } from "../bundle/host-bundle.ts";

/** One for this process: each host is logged in to once. */
let logins: Logins | null = null;
export const ownLogins = (env: Shell["env"]): Logins =>
  (logins ??= new Logins(env, process.stdin.isTTY && process.stderr.isTTY ? terminal : null));

export function openHosts(
  settings: HostsSettings,
  folder: ClusterFolder,
  { env }: Pick<Shell, "env">,
  onRecorded?: () => Promise<void>,
): HostInstances {
  const report = (text: string): void => (process.stderr.isTTY ? writeStatusLine(`${text}\n`) : undefined);
  return new HostInstances({
    settings,
    records: folder.installations,
    onRecorded,
    logins: ownLogins(env),
    env,
    bundleOf: (host, machine) => prepareBundle(host, folder, machine, { env, report }),
  });
}

/** A failure of the provider in `work` becomes the command's. */
export const onHosts = <A>(work: (signal: AbortSignal) => Promise<A>): Promise<A> =>
  noteIfSlow(commandShell.getStore(), "waiting for the hosts, over ssh", work(new AbortController().signal)).catch(
    (error: unknown) => {
      throw error instanceof CloudFailure ? toFailure(error.error) : error;
    },
  );

function writeStatusLine(text: string): void {
  keepScreen();
  process.stderr.write(`\r\u001B[2K${text}`);
}

const terminal: Terminal = {
  whileAsking,
  announce: (text) => writeStatusLine(`${text}\n`),
  askHidden: async (question) => {
    const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
    const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 });
    // Other hosts wait with their questions: Ctrl-C ends the command, as it does anywhere else.
    lines.once("SIGINT", () => process.kill(process.pid, "SIGINT"));
    writeStatusLine(question);
    try {
      return await lines.question("");
    } catch {
      throw new Failure(exit.interrupted, "no password was given", "");
    } finally {
      lines.close();
      process.stderr.write("\n");
    }
  },
};
