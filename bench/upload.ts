/**
 * `npm run bench -- upload`, after `npm run build`: `aether artifact upload` of 1 GiB until three local members hold it, beside three
 * copies that are synced and checked with `sha256sum`, one after the other. They take turns.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { Operator } from "../packages/cli/src/testing/operator.ts";
import { commitLine, machineLine } from "./machine.ts";
import { fixed, range } from "./markdown.ts";
import { median } from "./statistics.ts";

const rounds = 3;
const operator = new Operator(
  "upload",
  '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[members]\nagents = false\n',
);
const file = join(operator.folder, "payload");
const shell = (script: string): void => void execFileSync("sh", ["-ec", script, "sh", file]);

const aether = async (...words: string[]): Promise<string> => (await operator.succeed(...words)).stdout;

/** The command ends at a quorum. Repeated, it would hash the file again, so the members are asked. */
async function upload(version: string): Promise<void> {
  await aether("artifact", "upload", file, "--name", "payload", "--version", version);
  for (let polls = 0; polls < 300; polls++)
    if ((await aether("artifact", "show", `payload:${version}`, "-o", "json")).match(/"held"/g)?.length === 3) return;
  throw new Error("not all members hold the artifact");
}

async function msOf(work: () => Promise<void> | void): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

try {
  console.log(`${commitLine()}\n${machineLine()}`);
  await aether("cluster", "bootstrap", operator.file);
  const ours = new Array<number>();
  const byHand = new Array<number>();
  for (let round = 1; round <= rounds; round++) {
    shell('head -c 1G /dev/urandom >"$1"; rm -f "$1".?; sync');
    ours.push(await msOf(() => upload(String(round))));
    byHand.push(
      await msOf(() => shell('for n in 1 2 3; do cp --reflink=never "$1" "$1.$n"; sync "$1.$n"; sha256sum "$1.$n"; done')),
    );
  }
  console.log(`upload ${range(ours)} ms, by hand ${range(byHand)} ms: ${fixed(median(ours) / median(byHand), 2)}×`);
} finally {
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}
