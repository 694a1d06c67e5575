import { readFile } from "node:fs/promises";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { findRotation, retiredCas } from "../../identity/rotation/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { ChainProof, type Disproof, type Proof } from "./chain-proof.ts";
import { orNull } from "../../base/placement/read.ts";

const pageEntries = 1_000;
const answerMs = 2_000;

/** `aether cluster audit verify`: exit code 0 only when every digest and every signature in the range is right. */
export const run: Run = async (call, shell) => {
  if (call.texts("file").length > 0) return (await import("../../sites/audit-sink/verify-copy.ts")).run(call, shell);
  if ((call.text("ca") ?? call.text("retired-ca")) !== undefined)
    throw usage("--ca is for the files of a sink", "aether cluster audit verify FILE --ca ca.pem");
  const connection = await connect(call, shell);
  const member = call.text("member");
  const api = member === undefined ? connection.api : await memberApi(connection, member);
  const asked = await clientOf(api).health.member();
  const to = Math.min(call.integer("to-index") ?? asked.applied, asked.applied);
  const from = call.integer("from-index") ?? Math.max(1, asked.first);
  if (from > to)
    throw new Failure(exit.usage, `nothing lies from ${from} to ${to}`, `${asked.node} has applied ${asked.applied}`);
  // Older checkpoints may be signed under the id of a cluster before a recovery, or with a CA that a rotation has retired.
  const { recoveries } = await clientOf(api).cluster.get({ query: { consistency: "stale" } });
  const retired = retiredCas(await findRotation(api));
  const proof = new ChainProof(connection.context.cluster.id, await readFile(connection.context.ca, "utf8"), recoveries, retired);
  const progress = follow(shell);
  const disproof = await addPages(api, proof, from, to, (text) => progress.inform(text));
  progress.end();
  const result = { member: asked.node, ...(disproof ?? proof.result()) };
  const others = result.verified ? await compareMembers(connection, asked.node, result) : [];
  connection.close();
  const disagreeing = others.filter((other) => !other.agrees);
  if (call.output === "json")
    shell.out(`${JSON.stringify({ ...result, verified: result.verified && disagreeing.length === 0, others })}\n`);
  if (!result.verified) throw disproved(result, asked.node);
  if (disagreeing.length > 0) {
    const names = disagreeing.map((other) => other.node).join(", ");
    throw new Failure(
      exit.failed,
      `${names} recorded another digest at ${result.to} than ${asked.node}`,
      "verify each with --member to see whose log is intact",
    );
  }
  if (call.output !== "json") shell.out(`${provedText(result, asked.node, others)}\n`);
  return exit.done;
};

const disproved = (d: Disproof, node: string): Failure =>
  new Failure(
    exit.failed,
    `the log of ${node} is NOT what was written: entry ${d.index}: ${d.why}`,
    "keep that node's folder as evidence; --member NODE verifies another copy",
  );

/** Feeds the entries `from` to `to` into the proof, page by page. Returns the first fault, or null if there is none. */
async function addPages(
  api: Api,
  proof: ChainProof,
  from: number,
  to: number,
  report: (text: string) => void,
): Promise<Disproof | null> {
  for (let next = from; next <= to;) {
    const limit = Math.min(pageEntries, to - next + 1);
    const page = await clientOf(api).log.audit({ query: { from: next, limit }, timeoutMs: 30_000 });
    if (page.entries.length === 0)
      throw new Failure(exit.failed, `there are no entries from ${next} on, though ${to} is applied`, "");
    const disproof = proof.add(page);
    if (disproof !== null) return disproof;
    report(`verified up to ${page.to} of ${to}`);
    next = page.to + 1;
  }
  return null;
}

async function memberApi(connection: Connection, name: string): Promise<Api> {
  const { nodes } = await clientOf(connection.api).nodes.list({ query: { consistency: "stale" } });
  const node = nodes.find((candidate) => candidate.name === name);
  if (node?.address != null) return connection.member(node.address);
  throw new Failure(
    exit.notFound,
    `there is no node ${name} with an address`,
    `nodes: ${nodes.map((candidate) => candidate.name).join(", ")}`,
  );
}

interface Other {
  readonly node: string;
  readonly agrees: boolean;
}

/** What every other member recorded at the range's end; those that do not answer, or have compacted it, say nothing. */
async function compareMembers(connection: Connection, asked: string, proof: Proof): Promise<readonly Other[]> {
  const { nodes } = await clientOf(connection.api).nodes.list({ query: { consistency: "stale" } });
  const others = nodes.filter((node) => !node.left && node.address !== null && node.name !== asked);
  const verdicts = await Promise.all(
    others.map(async (node): Promise<Other | null> => {
      const request = { query: { from: proof.to, limit: 1 }, timeoutMs: answerMs };
      const page = await orNull(clientOf(connection.member(node.address ?? "")).log.audit(request));
      return page?.to === proof.to ? { node: node.name, agrees: page.after === proof.chain } : null;
    }),
  );
  return verdicts.filter((verdict) => verdict !== null);
}

function provedText(p: Proof, node: string, others: readonly Other[]): string {
  const signed =
    p.signedUpTo === null
      ? "no signed checkpoint lies in it yet"
      : `signed by members up to ${p.signedUpTo} (${p.checkpoints} checkpoints)`;
  const foreign = p.foreign === 0 ? "" : `; ${p.foreign} checkpoints of a cluster before it, with another secret, prove nothing`;
  const withheld =
    p.withheld === undefined ? "" : `; ${p.withheld} entries have hidden values, and ${node} has signed the rest of them`;
  const agree = others.length === 0 ? "" : `; ${others.map((other) => other.node).join(", ")} recorded the same`;
  const unbroken = `entries ${p.from} to ${p.to} of ${node} are unbroken (${p.entries} entries, chain ${p.chain.slice(0, 16)}…)`;
  return `${unbroken}; ${signed}${foreign}${withheld}${agree}`;
}
