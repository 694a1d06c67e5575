/**
 * `node writer.mjs FILE PORT`, a workload in a guest. It checks the records in FILE and tells PORT `found N`, or `damaged N`. Then it appends
 * records, and tells `acknowledged N` after each is synced.
 */
import { hash } from "node:crypto";
import { once } from "node:events";
import { constants, fsyncSync, openSync, readFileSync, writeSync } from "node:fs";
import { connect } from "node:net";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const [file = "", port = ""] = process.argv.slice(2);
const recordBytes = 512;
const pauseMs = 250;
const recordOf = (number: number): Buffer => Buffer.alloc(recordBytes, hash("sha256", String(number)));

const records = openSync(file, constants.O_RDWR | constants.O_CREAT);
fsyncSync(openSync(dirname(file), "r"));
const content = readFileSync(records);
let count = 0;
while (content.subarray(count * recordBytes, (count + 1) * recordBytes).equals(recordOf(count))) count++;

const listener = connect(Number(port), "127.0.0.1");
await once(listener, "connect");
// Only the last record may be torn: it was never acknowledged.
listener.write(`${content.length > (count + 1) * recordBytes ? "damaged" : "found"} ${count}\n`);
for (;;) {
  writeSync(records, recordOf(count), 0, recordBytes, count * recordBytes);
  fsyncSync(records);
  listener.write(`acknowledged ${++count}\n`);
  await sleep(pauseMs);
}
