import { Readable } from "node:stream";
import { tarHeader } from "@aether/node/internal/host/tar";
import { expect, it } from "vitest";
import { refuseLoneDatabase } from "./lone-database.ts";

function restore(path: string, content: string): Promise<void> {
  const header = tarHeader({ name: "./file", size: 4_096, mode: 0o600, mtimeS: 0 });
  return refuseLoneDatabase(path, Readable.from([header, Buffer.from(content.padEnd(4_096), "latin1")]));
}

it("a file is refused by its content, whatever its name", async () => {
  await expect(restore("state", "SQLite format 3\0\x10\0\x02\x02")).rejects.toThrow("state is an SQLite database");
  await expect(restore("plain.db", "SQLite format 3\0\x10\0\x01\x01")).resolves.toBeUndefined();
  await expect(restore("Thumbs.db", "pictures")).resolves.toBeUndefined();
});
