/** Pushing to a git server over HTTPS: its protocol of version 0, which every server speaks, with the pack sent as it is read from disk. */
import { createReadStream } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { fileFolder } from "../file-folder.ts";
import type { Oid } from "./object.ts";
import { gather } from "./outgoing.ts";
import { PackBuilder } from "./pack-builder.ts";
import { type Advertisement, negotiate, flush, pktLine, PktReader, ProtocolFault } from "./pkt-line.ts";
import { type Line, lineFor, type PushedBefore } from "./push-line.ts";
import { Contested, Diverged, Refused } from "./remote-faults.ts";
import { branch, type Repository } from "./repository.ts";
import { firstBand, ServerMessages } from "./side-band.ts";
import { askForRefs, callService, type HttpRemote, shown } from "./smart-http.ts";
import type { Sent, Transfer } from "./transfer.ts";

const service = "git-receive-pack";
/** Git's id for a ref that does not exist yet. */
const nowhere = "0".repeat(40);
/** The prefix of the temporary folders in which packs are built for a push. One that is older than this process is a leftover. */
export const outgoing = "outgoing-";
/** Capabilities to request. `quiet` turns off the server's progress output, which nobody reads and which would hide its hooks' messages. */
const wanted = ["report-status", "side-band-64k", "quiet", "object-format=sha1"];

export interface HowToPush {
  readonly force: boolean;
  readonly append?: boolean;
  /** The last push to this remote; undefined: nobody remembers it. */
  readonly before: PushedBefore | null | undefined;
}

/**
 * Pushes `head`. `line` has the commits that the server lacks. Where our history was cut off, they may be sent as copies on another parent,
 * so the result's `as` gives the id that `head` has there. Rejects with {@link Diverged}, {@link Refused}, ProtocolFault or Unreachable, or
 * with what the disk here says.
 */
export async function pushHttp(
  repository: Repository,
  asked: HttpRemote,
  head: Oid,
  force: boolean,
  transfer: Transfer,
  before?: HowToPush["before"],
  append = false,
): Promise<Sent> {
  const { remote, advertised } = await askForRefs(asked, service);
  const theirs = advertised.refs.get(branch) ?? null;
  if (theirs === head) return { pushed: head, as: head, objects: 0, bytes: 0 };
  const where = shown(remote.url);
  if (!advertised.capabilities.has("report-status")) throw new Refused(`${where} does not say how a push went`);
  const known = (): Promise<ReadonlySet<Oid>> => Promise.resolve(new Set(advertised.refs.values()));
  const { steps } = transfer;
  const line = await lineFor({ repository, head, where, theirs, known, force, append, before, takesCut: false, steps });
  if (theirs !== null && line.commits.length === 0) return { pushed: head, as: theirs, objects: 0, bytes: 0 };
  // Not in the system's temporary folder, which may be in memory, nor among the packs, which are all copied to the other members.
  const dir = await mkdtemp(join(repository.dir, outgoing));
  try {
    const builder = new PackBuilder(fileFolder(dir), "push", 0);
    const as = await gather(repository, line, builder, transfer);
    const { pack, bytes } = await builder.assemble(steps);
    const commands = encodeCommands(advertised, theirs, as, line);
    const whole = commands.length + bytes;
    const body = Readable.from(bodyWithProgress(commands, createReadStream(join(dir, pack)), whole, transfer));
    await callService(remote, service, { body, length: whole }, (_, answer) => expectDone(answer, where, advertised, theirs));
    return { pushed: head, as, objects: builder.size, bytes };
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Makes a ref beside the branch. `pack`, in pieces, holds all that the commit needs. */
export async function createRef(
  remote: HttpRemote,
  advertised: Advertisement,
  ref: string,
  { commit, pack }: { readonly commit: Oid; readonly pack: readonly Buffer[] },
): Promise<void> {
  const pieces = [Buffer.from(pktLine(`${nowhere} ${commit} ${ref}\0 ${negotiate(advertised, wanted)}`) + flush), ...pack];
  const request = { body: Readable.from(pieces), length: pieces.reduce((sum, { length }) => sum + length, 0) };
  await callService(remote, service, request, (_, answer) => expectDone(answer, shown(remote.url), advertised, null, ref));
}

function encodeCommands(advertised: Advertisement, from: Oid | null, to: Oid, { cut, copied }: Line): Buffer {
  const shallow = cut === null || copied !== null ? "" : pktLine(`shallow ${cut}`);
  const command = pktLine(`${from ?? nowhere} ${to} ${branch}\0 ${negotiate(advertised, wanted)}`);
  return Buffer.from(`${shallow}${command}${flush}`);
}

/** The request's body: the commands and then the pack. It reports the progress as the bytes are taken. */
async function* bodyWithProgress(
  head: Buffer,
  pack: AsyncIterable<Buffer>,
  of: number,
  { onProgress }: Transfer,
): AsyncIterable<Buffer> {
  yield head;
  let done = head.length;
  for await (const piece of pack) {
    yield piece;
    done += piece.length;
    onProgress({ phase: "sending", done, of });
  }
}

/**
 * Reads the server's report, and throws unless it has moved `ref`. The report is a line `unpack ok` or `unpack REASON`, and then for each
 * ref `ok REF` or `ng REF REASON`.
 */
async function expectDone(
  answer: AsyncIterable<Buffer>,
  where: string,
  { capabilities }: Advertisement,
  theirs: Oid | null,
  ref = branch,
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
  if (refusal?.startsWith("shallow update") === true) throw new Refused(`${where} refuses the push: ${refusal}: ${cutOff}`);
  if (lostRace.test(refusal ?? "")) throw new Contested(`${where} refuses the push: ${refusal}${more}`);
  if (refusal !== undefined) throw new Refused(`${where} refuses the push: ${refusal}${more}`);
  if (!refs.includes(`ok ${ref}`)) throw new ProtocolFault(`${where} does not say how the push went${more}`);
}

/** What versions of git say when the branch is locked, or is no longer where it was advertised. */
const lostRace = /failed to (update ref|lock)|cannot lock ref|reference already exists|incorrect old value/;

const cutOff =
  "the older part of this history is cut off ([backup] keep), and the server takes only whole ones. It gets one once every member runs " +
  "this version of Aether; on a server of your own `git config receive.shallowUpdate true` in the repository allows it at once";
