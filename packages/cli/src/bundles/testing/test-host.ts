/** A host on which a test types as root: a machine of the lab, or a guest. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { startProgram } from "@aether/system/internal/start-program";

export interface Ran {
  readonly code: number;
  /** Standard output and standard error together. */
  readonly out: string;
}

export interface TestHost {
  readonly name: string;
  readonly address: string;
  /** With `sh -e`. */
  run(script: string): Promise<Ran>;
}

/** Resolves with the output, which the failure shows too. */
export async function on(host: TestHost, script: string, expectedCode = 0): Promise<string> {
  const { code, out } = await host.run(script);
  assert.equal(code, expectedCode, `on ${host.name}, this ended with ${code}:\n${script}\n${out}`);
  return out;
}

/** Over ssh, because the lab's console gives a script two minutes. */
export const labHost = (lab: HostsLab, name: string, address: string): TestHost => ({
  name,
  address,
  async run(script) {
    const ssh = startProgram(join(lab.bin, "ssh"), [`root@${address}`, `sh -ec ${quoted(script)} 2>&1`], lab.env);
    ssh.child.stdin.end();
    const { code, out, err } = await ssh.ended;
    return { code: code ?? -1, out: out + err };
  },
});

/** What the tutorial types on a bare host, to check a role bundle and unpack its launcher into /root/aether. */
export const unpackLauncher = (file: string, signers: string): string => `cd /root
tar -xf ${file} index.json signatures launcher.tar.gz
ssh-keygen -Y verify -f ${signers} -I release -n aether-bundle -s signatures/1.sig <index.json
sed -n '/^ "launcher": {/,/}/s/.*"sha256:\\(.*\\)".*/\\1  launcher.tar.gz/p' index.json | sha256sum -c
tar -xzf launcher.tar.gz
aether/bin/aetherd --version`;

/**
 * Runs the launcher again and again, and kills it with all its children whenever it begins a step for the first time. Resolves with the
 * kinds of those steps when a run has ended by itself.
 */
export async function killAtEachStep(host: TestHost, launcher: string): Promise<readonly string[]> {
  const steps = await on(
    host,
    `cd /run; rm -f events; mkfifo events; : >steps
for _ in $(seq 60); do
  setsid ${launcher} -o json >events &
  while read -r event; do
    printf '%s\\n' "$event" >last
    case $event in *'"type":"step"'*) grep -qxF "$event" steps || { kill -9 -$!; cat last >>steps; break; } ;; esac
  done <events
  code=0; wait $! 2>/dev/null || code=$?
  [ $code != 0 ] || { cat steps; exit; }
  [ $code = 137 ] || break
done
cat steps last; exit 1`,
  );
  return [...steps.matchAll(/"kind":"(\w+)"/g)].map(([, kind = ""]) => kind);
}

/** The TCP and UDP ports at which anything listens for other hosts. */
export async function listOpenPorts(host: TestHost): Promise<readonly string[]> {
  // Hexadecimal, with the bytes of each word reversed. A socket that listens has no remote port.
  const sockets = (await on(host, "cat /proc/net/tcp* /proc/net/udp /proc/net/udp6")).matchAll(/: (\w+):(\w+) 0+:0000 /g);
  const isLoopback = /^(?:\w{6}7F|0{24}01000000)$/;
  const ports = [...sockets].flatMap(([, address = "", port = ""]) =>
    isLoopback.test(address) ? [] : `${Number.parseInt(port, 16)}`,
  );
  return [...new Set(ports)].toSorted();
}
