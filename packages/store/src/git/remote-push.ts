/** Pushing to a git server over HTTPS: its protocol of version 0, which every server speaks, with the pack sent as it is read from disk. */
import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import type { Oid } from "./object.ts";
import { withOutgoingPack } from "./outgoing.ts";
import { type Advertisement, negotiate, flush, pktLine, PktReader, ProtocolFault } from "./pkt-line.ts";
import { type HowToPush, lineFor } from "./push-line.ts";
import { Contested, Diverged, Refused } from "./remote-faults.ts";
import { branch } from "./repository.ts";
import { firstBand, ServerMessages } from "./side-band.ts";
import { askForRefs, callService, type HttpRemote, shown } from "./smart-http.ts";
import type { Pushing, Sent } from "./transfer.ts";

const service = "git-receive-pack";
/** Git's id for a ref that does not exist yet. */
const nowhere = "0".repeat(40);
/** Capabilities to request. `quiet` turns off the server's progress output, which nobody reads and which would hide its hooks' messages. */
const wanted = ["report-status", "side-band-64k", "quiet", "object-format=sha1"];

/**
 * Where our history was cut off, the commits may be sent as copies on another parent, so the result's `as` gives the id that `head` has
 * there. Rejects with {@link Diverged}, {@link Refused}, ProtocolFault or Unreachable, or with what the disk here says.
 */
export async function pushHttp({ repository, head, transfer }: Pushing, asked: HttpRemote, how: HowToPush): Promise<Sent> {
  const { remote, advertised } = await askForRefs(asked, service);
  const theirs = advertised.refs.get(branch) ?? null;
  if (theirs === head) return { pushed: head, as: head, objects: 0, bytes: 0 };
  const where = shown(remote.url);
  if (!advertised.capabilities.has("report-status")) throw new Refused(`${where} does not say how a push went`);
  const known = (): Promise<ReadonlySet<Oid>> => Promise.resolve(new Set(advertised.refs.values()));
  const { steps } = transfer;
  const line = await lineFor({ ...how, repository, head, where, theirs, known, takesCut: false, steps });
  if (theirs !== null && line.commits.length === 0) return { pushed: head, as: theirs, objects: 0, bytes: 0 };
  return withOutgoingPack(repository, line, steps, async ({ path, as, objects, bytes }) => {
    await updateRef(remote, advertised, { ref: branch, from: theirs, to: as }, { bytes, read: () => createReadStream(path) });
    return { pushed: head, as, objects, bytes };
  });
}

interface RefUpdate {
  readonly ref: string;
  /** Null for a new ref. */
  readonly from: Oid | null;
  readonly to: Oid;
}

/** Moves or makes a ref. The pack holds all that its commit needs and the server lacks. */
export async function updateRef(
  remote: HttpRemote,
  advertised: Advertisement,
  update: RefUpdate,
  pack: { readonly bytes: number; read(): AsyncIterable<Buffer> | Iterable<Buffer> },
): Promise<void> {
  const { ref, from, to } = update;
  const command = Buffer.from(pktLine(`${from ?? nowhere} ${to} ${ref}\0 ${negotiate(advertised, wanted)}`) + flush);
  async function* body(): AsyncIterable<Buffer> {
    yield command;
    yield* pack.read();
  }
  const request = { body: Readable.from(body()), length: command.length + pack.bytes };
  await callService(remote, service, request, (answer) => expectDone(answer, shown(remote.url), advertised, update));
}

/**
 * Reads the server's report, and throws unless it has moved `ref`. The report is a line `unpack ok` or `unpack REASON`, and then for each
 * ref `ok REF` or `ng REF REASON`.
 */
async function expectDone(
  answer: AsyncIterable<Buffer>,
  where: string,
  { capabilities }: Advertisement,
  { ref, from: theirs }: RefUpdate,
): Promise<void> {
  const serverMessages = new ServerMessages();
  const lines = new PktReader(capabilities.has("side-band-64k") ? firstBand(answer, serverMessages) : answer);
  const report: string[] = [];
  for (let line = await lines.next(); line !== null && line !== undefined; line = await lines.next())
    report.push(line.toString().trimEnd());
  const [unpacked = "", ...refs] = report;
  const more = serverMessages.text === "" ? "" : ` (${serverMessages.text})`;
  if (!unpacked.startsWith("unpack ")) throw new ProtocolFault(`${where} does not say how the push went${more}`);
  const refusal = refs.find((line) => line.startsWith(`ng ${ref}`))?.slice(`ng ${ref} `.length);
  if (theirs !== null && /non-fast-forward|fetch first/.test(refusal ?? "")) throw new Diverged(where, theirs);
  if (unpacked !== "unpack ok") throw new Refused(`${where} could not take the pack: ${unpacked.slice("unpack ".length)}${more}`);
  if (lostRace.test(refusal ?? "")) throw new Contested(`${where} refuses the push: ${refusal}${more}`);
  if (refusal !== undefined) throw new Refused(`${where} refuses the push: ${refusal}${more}`);
  if (!refs.includes(`ok ${ref}`)) throw new ProtocolFault(`${where} does not say how the push went${more}`);
}

/** What versions of git say when the branch is locked, or is no longer where it was advertised. */
const lostRace = /failed to (update ref|lock)|cannot lock ref|reference already exists|incorrect old value/;
