/** Runs in a network namespace of its own, which is the client's node, and prints the figures. nginx is on a second node. */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { clearAddresses } from "@aether/node/internal/agent/delivery/addresses/kernel";
import { Rig } from "@aether/node/internal/agent/delivery/addresses/testing/rig";
import type { AddressesData } from "./figures.ts";

const [rounds = 0, seconds = 0] = process.argv.slice(2).map(Number);
const sh = (script: string) => execFileSync("sh", ["-ec", script]);
sh("for program in wrk nginx nft; do command -v $program || { echo $program is not installed >&2; false; }; done");

const loads = {
  "small answers, kept alive": ["/small"],
  "small answers, a connection each": ["/small", "--header", "Connection: close"],
  "answers of 1 MiB": ["/large"],
};
const folder = mkdtempSync(join(tmpdir(), "aether-addresses-"));
chmodSync(folder, 0o755);
writeFileSync(join(folder, "small"), "a".repeat(100));
writeFileSync(join(folder, "large"), Buffer.alloc(2 ** 20));
const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path .;`).join(" ");
writeFileSync(
  join(folder, "nginx.conf"),
  `daemon off; master_process off; pid pid; events {}
  http { access_log off; keepalive_requests 1000000; ${temporary} server { listen 80; listen 81; root .; } }`,
);

async function namespace(script: string): Promise<number | undefined> {
  const words = ["--pdeathsig", "KILL", "unshare", "--net", "sh", "-c", `echo; exec ${script}`];
  const child = spawn("setpriv", words, { cwd: folder, stdio: ["pipe", "pipe", "inherit"] });
  await once(child.stdout, "data");
  return child.pid;
}

// The direct client has a third node, since nftables makes the kernel track all connections of the first.
const server = await namespace('nginx -e stderr -p "$PWD" -c nginx.conf');
const plain = await namespace("cat");
for (const [net, client] of [process.pid, plain].entries())
  sh(`nsenter -n -t ${client} sh -ec 'ip link set lo up; ip link add eth0 type veth peer name to${net} netns ${server}
      ip address add 10.0.${net}.1/24 dev eth0; ip link set eth0 up'
    nsenter -n -t ${server} sh -ec 'ip address add 10.0.${net}.2/24 dev to${net}; ip link set to${net} up'`);

try {
  const rig = new Rig(folder);
  // Each path has its own port at nginx. A translated connection counts its sequence numbers and timestamps from another start, so what it
  // leaves in TIME_WAIT there would turn away the relay's SYN from the same port, for a second or more.
  const lasting = async (protocol: "tcp" | "http"): Promise<string> => {
    await rig.set(protocol, protocol, [[10_000, { host: "10.0.0.2", port: protocol === "tcp" ? 80 : 81 }]]);
    const { host, port } = await rig.use(protocol);
    return `${host}:${port}`;
  };
  const paths = [
    { path: "direct", pid: plain, address: "10.0.1.2" },
    { path: "kernel", pid: process.pid, address: await lasting("tcp") },
    { path: "relay", pid: process.pid, address: await lasting("http") },
  ] as const;
  if (rig.warnings.length > 0) throw new Error(rig.warnings.join("\n"));
  const data: AddressesData[number][] = [];
  for (const [load, [file, ...more]] of Object.entries(loads)) {
    const rates = { direct: new Array<number>(), kernel: new Array<number>(), relay: new Array<number>() };
    for (let round = 0; round < rounds; round++)
      for (const { path, pid, address } of round % 2 === 0 ? paths : paths.toReversed()) {
        const wrk = ["wrk", "-t1", "-c16", `-d${seconds}s`, ...more, `http://${address}${file}`];
        const { stdout } = await promisify(execFile)("nsenter", ["-n", "-t", String(pid), ...wrk]);
        if (/Socket errors|Non-2xx/.test(stdout)) throw new Error(`requests failed on the path ${path}:\n${stdout}`);
        rates[path].push(Number(/Requests\/sec: +([\d.]+)/.exec(stdout)?.[1]));
      }
    data.push({ load, ...rates });
  }
  console.log(JSON.stringify(data));
} finally {
  await clearAddresses(folder);
  rmSync(folder, { recursive: true });
}
process.exit(0);
