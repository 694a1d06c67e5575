/** Debian's firewalld for one host of a {@link Site}, with a D-Bus and a configuration of its own. `npm run test:tools` only unpacks it. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { waitUntil } from "@aether/system/internal/wait";
import { failureMessage, toolEnvironment } from "../../workloads/runtime/tool.ts";
import type { Programs } from "../programs.ts";

const unpacked = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-firewalld");
export const hasFirewalld = existsSync(join(unpacked, "usr/sbin/firewalld"));

export class RealFirewalld {
  readonly #host: Programs;
  readonly #bus: ChildProcess;
  #daemon: ChildProcess | undefined;

  /** Puts firewalld's programs into `folder`, which must be on the host's PATH. */
  constructor(folder: string, host: Programs) {
    this.#host = host;
    const address = `unix:path=${folder}/bus`;
    const settings = `--system-config ${folder}/firewalld.d --default-config ${unpacked}/usr/lib/firewalld`;
    const variables = `DBUS_SYSTEM_BUS_ADDRESS=${address} PYTHONPATH=${unpacked}/usr/lib/python3/dist-packages`;
    const commands = {
      "firewall-cmd": `${unpacked}/usr/bin/firewall-cmd`,
      "firewall-offline-cmd": `${unpacked}/usr/bin/firewall-offline-cmd ${settings}`,
      firewalld: `${unpacked}/usr/sbin/firewalld ${settings} --nofork --nopid --log-target console`,
    };
    for (const [name, command] of Object.entries(commands))
      writeFileSync(join(folder, name), `#!/bin/sh\n${variables} exec ${command} "$@"\n`, { mode: 0o755 });
    cpSync(join(unpacked, "etc/firewalld"), join(folder, "firewalld.d"), { recursive: true });
    this.#bus = this.#spawn(["dbus-daemon", "--session", "--nofork", `--address=${address}`]);
  }

  /** It gets a /run of its own, and may load no kernel module. */
  async start(): Promise<void> {
    const script = "mount -t tmpfs none /run && exec setpriv --bounding-set -sys_module --pdeathsig KILL firewalld";
    this.#daemon = this.#spawn(["unshare", "--mount", "sh", "-c", script]);
    const isRunning = async () => (await failureMessage(this.#host.run(["firewall-cmd", "--state"]))) === null;
    if (!(await waitUntil(isRunning, 60_000, { everyMs: 500 }))) throw new Error("firewalld did not start");
  }

  async stop(): Promise<void> {
    if (this.#daemon?.kill("SIGTERM") === true) await once(this.#daemon, "exit");
  }

  close(): void {
    for (const child of [this.#daemon, this.#bus]) child?.kill("SIGKILL");
  }

  #spawn(words: readonly string[]): ChildProcess {
    const command = ["--pdeathsig", "KILL", ...this.#host.prefix, ...words];
    return spawn("setpriv", command, { env: toolEnvironment(), stdio: ["ignore", "ignore", "inherit"] });
  }
}
