import { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { expect, it } from "vitest";
import type { ConfinedDisk } from "./confined-disk.ts";
import { listGuestFiles } from "./guest-files.ts";

const line = (inode: number, mode: string, name: string): string => `${inode} ${mode} (1) 0 0 0 1-Jan-2026 00:00 ${name}`;

it("a forged disk whose nested folders share one huge listing cannot fill the agent's memory", async () => {
  const files = Array.from({ length: 20 }, (_, at) => line(11, "100644", `z${at}`.padEnd(2 ** 20, "z")));
  let listings = 0;
  const lines: ConfinedDisk["lines"] = ({ words: [program] }) => {
    if (program !== "debugfs") return Promise.resolve(program === "blkid" ? ["ext4"] : []);
    listings += 1;
    return Promise.resolve(listings > 8 ? [] : [line(100 + listings, "40755", "a"), ...files]);
  };
  const withRoom: ConfinedDisk["withRoom"] = (signal, work) => work(signal);
  const listing = listGuestFiles({ bytes: 2 ** 30, lines, withRoom } as ConfinedDisk, "root", true, new AbortController().signal);
  await expect(finished(Readable.from(listing).resume())).rejects.toThrow("too many files");
  expect(listings).toBe(4);
});
