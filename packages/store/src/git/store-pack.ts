/**
 * Adds a pack from a remote to a repository. isomorphic-git unpacks it and makes its index. That blocks for seconds, and holds the whole pack
 * in memory, so it runs in a thread that ends with the work.
 */
import { once } from "node:events";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { withFile } from "../file-folder.ts";
import { ObjectDamaged } from "./object.ts";
import { packIsWhole } from "./pack-check.ts";
import { PackFile } from "./pack-file.ts";
import { ProtocolFault } from "./pkt-line.ts";
import { Refused } from "./remote-faults.ts";
import { packsFolder, type Repository } from "./repository.ts";
import { making, type Transfer } from "./transfer.ts";

/** isomorphic-git writes no larger offset into an index. */
const packBytesMax = 2 ** 31 - 1;

/** The pack is durable when this resolves. Rejects with ObjectDamaged, ProtocolFault, {@link Refused}, or what the file system says. */
export async function storePack(repository: Repository, pack: AsyncIterable<Buffer>, transfer: Transfer): Promise<void> {
  const { dir, packFolder } = repository;
  const name = `making-${making("clone")}`;
  try {
    await download(repository, `${name}.pack`, pack, transfer);
    const isWhole = await packIsWhole(packFolder, `${name}.pack`, transfer.steps);
    if (!isWhole) throw new ProtocolFault("the pack that the remote sent is cut short, or altered");
    await indexInThread(join(dir, packsFolder, `${name}.pack`), transfer.signal);
    // The library leaves out an object that it cannot unpack. Opening the pack notices that, because it compares the counts.
    const { index } = await PackFile.open(packFolder, name);
    // Readers find a pack by its index, so the index gets its name last.
    for (const ending of ["pack", "idx"]) {
      await packFolder.rename(`${name}.${ending}`, `pack-${index.pack.toString("hex")}.${ending}`);
      await packFolder.sync();
    }
  } catch (error) {
    for (const ending of ["pack", "idx"]) await packFolder.remove(`${name}.${ending}`).catch(() => undefined);
    throw error;
  }
}

function download({ packFolder }: Repository, name: string, pack: AsyncIterable<Buffer>, transfer: Transfer): Promise<void> {
  return withFile(packFolder, name, "write", async (file) => {
    let received = 0;
    for await (const bytes of pack) {
      received += bytes.length;
      if (received > packBytesMax) throw new Refused("it has over 2 GiB: copy it with git clone --bare, and name that folder");
      await file.write(bytes);
      transfer.onReceived(received);
      if (transfer.steps.due) await transfer.steps.rest();
    }
    await file.sync();
  });
}

async function indexInThread(pack: string, signal: AbortSignal): Promise<void> {
  const { indexProgram } = await import("./index-program.ts");
  const thread = new Worker(indexProgram, { eval: true, execArgv: [], workerData: pack });
  try {
    await once(thread, "exit", { signal });
  } catch (cause) {
    const { syscall, code, message } = cause as NodeJS.ErrnoException;
    if (signal.aborted || syscall !== undefined || code === "ERR_WORKER_OUT_OF_MEMORY") throw cause;
    throw new ObjectDamaged(`the pack that the remote sent cannot be unpacked: ${message}`, { cause });
  } finally {
    await thread.terminate();
  }
}
