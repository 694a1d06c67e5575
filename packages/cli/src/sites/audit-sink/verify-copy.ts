/** `aether cluster audit verify FILE…`: it needs no context, and asks no member. */
import { createReadStream } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { pipeline, type Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readCertificates } from "../../base/pki/device-trust.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { CopyProof, entriesMax, type Run as ChainRun } from "./copy-proof.ts";

/** Far more than a record and a syslog server's prefix. */
const lineCharsMax = 64 * 1024;

export const run: Run = async (call, shell) => {
  const caFile = call.text("ca");
  const example = "aether cluster audit verify /mnt/audit --ca ca.pem";
  if (caFile === undefined) throw usage("a copy is verified against the cluster's CA, and --ca is missing", example);
  if (call.text("member") !== undefined) throw usage("--member is for the cluster's own log, not for files", example);
  const readCa = (flag: string, file: string): string => {
    const ca = readCertificates(file, process.cwd());
    if (typeof ca === "object") throw usage(`--${flag}: ${ca.fault}`, example);
    return ca;
  };
  const retiredFile = call.text("retired-ca");
  const range = { from: call.integer("from-index") ?? 0, to: call.integer("to-index") ?? Infinity };
  const proof = new CopyProof(readCa("ca", caFile), range, retiredFile && readCa("retired-ca", retiredFile));
  const progress = follow(shell);
  try {
    for (const given of call.texts("file")) await addPath(proof, given, (text) => progress.inform(printable(text)));
  } finally {
    progress.end();
  }
  const result = proof.result();
  if (call.output === "json") shell.out(`${JSON.stringify(result)}\n`);
  if (result.runs.length === 0 && result.faults.length === 0)
    throw new Failure(
      exit.failed,
      "the files hold no audit records",
      "they must be UTF-8 or .gz, with each record's JSON as it was sent",
    );
  if (!result.verified)
    throw new Failure(
      exit.failed,
      `the copy is NOT proven: ${printable(result.faults.join("; "))}`,
      "missing entries may be in another member's file, or in a rotated one; if an entry was altered, keep this copy as evidence",
    );
  if (call.output !== "json") shell.out(result.runs.map(runText).join(""));
  if (result.damagedLines > 0) shell.err(`note: ${counted(result.damagedLines, "damaged line")} left out\n`);
  return exit.done;
};

function runText({ cluster, from, to, checkpoints, signedUpTo, signedAt }: ChainRun): string {
  const time = signedAt === null ? "" : `, written ${momentText(signedAt)} UTC`;
  const signed = `entries ${from} to ${signedUpTo} of cluster ${cluster} are unbroken and signed by members`;
  const rest = `not proven: ${from > 1 ? `what came before entry ${from}, and ` : ""}what came after entry ${signedUpTo}${time}`;
  return `${signed} (${counted(checkpoints, "checkpoint")})\n${rest}; the copy goes on to ${to}\n`;
}

async function addPath(proof: CopyProof, path: string, report: (text: string) => void): Promise<void> {
  try {
    const inside = (await stat(path)).isDirectory() ? await readdir(path, { withFileTypes: true }) : null;
    for (const file of inside?.flatMap((one) => (one.isFile() ? join(path, one.name) : [])).toSorted() ?? [path]) {
      const raw = createReadStream(file);
      await addLines(proof, /\.gz$/i.test(file) ? pipeline(raw, createGunzip(), () => undefined) : raw, () =>
        report(`${file}: ${proof.size} entries and refusals so far`),
      );
    }
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw usage(
      `cannot read ${printable(path)}: ${printable(errorText(error))}`,
      "name the files or the folder that a sink has written",
    );
  }
}

async function addLines(proof: CopyProof, stream: Readable, report: () => void): Promise<void> {
  let rest = "";
  for await (const chunk of stream.setEncoding("utf8")) {
    const lines = (rest + (chunk as string)).split("\n");
    rest = (lines.pop() ?? "").slice(-lineCharsMax);
    for (const line of lines) proof.add(line);
    if (proof.size > entriesMax)
      throw usage(
        `the copy has more than ${entriesMax} entries`,
        "verify it in parts that share an entry, with --from-index and --to-index",
      );
    report();
  }
  proof.add(rest);
}
