import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { cutLog } from "./prepare.ts";

/** A GTID event and a commit, each of 32 bytes. */
function encodeTransaction(second: number, position: number): Buffer {
  const events = Buffer.alloc(64);
  events.writeUInt32LE(second, 0);
  events.writeUInt8(162, 4);
  events.writeUInt32LE(32, 9);
  events.writeUInt32LE(position + 1, 19);
  events.writeUInt8(16, 32 + 4);
  events.writeUInt32LE(32, 32 + 9);
  return events;
}

it.for([
  { seconds: [90, 3_690, 95, 100, 99], last: "0-0-3" },
  { seconds: [90, 115, 95], last: "0-0-1" },
])("a replay to second 100 of a log that was copied at 110 takes $seconds up to $last", async ({ seconds, last }) => {
  const folder = mkdtempSync(join(tmpdir(), "aether-binlog-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = "aether-bin.000001";
  writeFileSync(join(folder, file), Buffer.concat([Buffer.alloc(4), ...seconds.map(encodeTransaction)]));
  const log = { folder, onNode: folder, target: { kind: "time", at: 100_000 }, copiedAt: 110_000 } as const;
  expect(await cutLog(log, { file, offset: 4 })).toMatchObject([{ gtid: last }]);
});
