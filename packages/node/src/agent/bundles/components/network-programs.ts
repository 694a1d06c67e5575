/** Guesses whether a unit sets up the network with a program of the role that is no shell script. */
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";

const afterNetwork = /^\s*After\s*=.*(?<![\w-])network(?:-online)?\.target/m;
const startLines = /^\s*ExecStart(?:Pre|Post)?\s*=.*/gm;
const shellScript = /^#!.*\b(?:ba|da)?sh\b/;
/** What programs call to add an address or a route: libnl, the libraries of Go, Rust and Python, the kernel, or `ip`. */
const networkCalls = [
  /rtnl_(?:addr|route)_add|rtnetlink|pyroute2|SIOCSIFADDR|SIOCADDRT/,
  /netlink\.(?:\(\*Handle\)\.)?(?:Addr|Route)(?:Add|Replace)/,
  /\bip\W{1,4}(?:addr|address|route)\W{1,4}(?:add|replace)/,
];
/** Longer than any of those names, which may lie across two chunks. */
const overlapChars = 64;

/** `unit` is the text of a unit file, and `paths` are the role's files. */
export async function runsNetworkProgram(root: string, unit: string, paths: ReadonlySet<string>): Promise<boolean> {
  if (afterNetwork.test(unit)) return false;
  // Such a unit has done its work, so its stop shows nothing. The host would miss it only at the next boot.
  const runsOnceAtBoot = /^\s*Type\s*=\s*oneshot/m.test(unit) && /^\s*(?:WantedBy|RequiredBy)\s*=/m.test(unit);
  const named = (unit.match(startLines) ?? []).flatMap((line) => line.match(/\/[^\s"';]+/g) ?? []);
  for (const path of named.filter((each) => paths.has(each)))
    if (await maySetUpNetwork(join(root, path), runsOnceAtBoot)) return true;
  return false;
}

async function maySetUpNetwork(program: string, runsOnceAtBoot: boolean): Promise<boolean> {
  if ((await stat(program).catch(() => null))?.isFile() !== true) return false;
  let tail = "";
  for await (const chunk of createReadStream(program, "latin1") as AsyncIterable<string>) {
    const isFirst = tail === "";
    if (isFirst && shellScript.test(chunk)) return false;
    if (isFirst && runsOnceAtBoot && chunk.startsWith("\u007fELF")) return true;
    const text = tail + chunk;
    if (networkCalls.some((call) => call.test(text))) return true;
    tail = chunk.slice(-overlapChars);
  }
  return false;
}
