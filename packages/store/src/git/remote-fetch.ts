/** Clones the backup branch from a git server over HTTPS. It arrives as one pack, which is streamed to disk. */
import { Readable } from "node:stream";
import type { Oid } from "./object.ts";
import { type Advertisement, negotiate, flush, pktLine, PktReader, ProtocolFault } from "./pkt-line.ts";
import { Refused } from "./remote-faults.ts";
import { branch, Repository } from "./repository.ts";
import { firstBand, ServerMessages } from "./side-band.ts";
import { askForRefs, callService, type HttpRemote, shown } from "./smart-http.ts";
import { storePack } from "./store-pack.ts";
import type { Transfer } from "./transfer.ts";

const service = "git-upload-pack";
const wanted = ["side-band-64k", "ofs-delta", "no-progress", "object-format=sha1"];

/**
 * Into `dir`, which is made; where it has the same commits already they come again. Rejects with {@link Refused}, ProtocolFault, Unreachable,
 * ObjectDamaged, or what the file system says.
 */
export async function cloneHttp(asked: HttpRemote, dir: string, transfer: Transfer): Promise<Repository> {
  const { remote, advertised } = await askForRefs(asked, service);
  const { refs, capabilities, shallow } = advertised;
  const head = refs.get(branch);
  if (head === undefined) throw new Refused(`${shown(remote.url)} has no ${branch}`);
  if (!capabilities.has("side-band-64k") || !capabilities.has("ofs-delta"))
    throw new Refused(`${shown(remote.url)} uses a git protocol from before 2008`);
  const repository = await Repository.create(dir);
  const before = await repository.head();
  if (before === head) return repository;
  await fetchCommit(remote, advertised, head, repository, transfer);
  if (shallow.length > 0) await repository.setBoundary(shallow);
  await repository.moveHead(before, head);
  return repository;
}

/** An advertised commit and all that it needs, as one more pack. */
export async function fetchCommit(
  remote: HttpRemote,
  advertised: Advertisement,
  commit: Oid,
  repository: Repository,
  transfer: Transfer,
): Promise<void> {
  const body = Buffer.from(`${pktLine(`want ${commit} ${negotiate(advertised, wanted)}\n`)}${flush}${pktLine("done\n")}`);
  const request = { body: Readable.from([body]), length: body.length };
  await callService(remote, service, request, (answer) => storePack(repository, packIn(answer), transfer));
}

/** The pack in the answer. It follows a `NAK` line, since the request has named no commit that we have. */
async function* packIn(answer: AsyncIterable<Uint8Array>): AsyncIterable<Buffer> {
  const lines = new PktReader(answer);
  const first = await lines.next();
  if (first?.toString().trimEnd() !== "NAK") throw new ProtocolFault("the remote does not answer what it was asked for");
  yield* firstBand(lines.rest(), new ServerMessages());
}
