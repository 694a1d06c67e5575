/** Git's side-band multiplexing of an answer: band 1 has the data, band 2 messages for people, and band 3 a fatal error. */
import { PktReader, ProtocolFault } from "./pkt-line.ts";
import { Refused } from "./remote-faults.ts";

/** Of what a server says to people. */
const messageBytesMax = 2_000;

/** Keeps the last bytes of what the server and its hooks print, since the reason for a refusal comes last. */
export class ServerMessages {
  private readonly parts: Buffer[] = [];
  private bytes = 0;

  add(part: Buffer): void {
    this.parts.push(part);
    this.bytes += part.length;
    for (let [first] = this.parts; first !== undefined && this.bytes - first.length >= messageBytesMax; [first] = this.parts) {
      this.parts.shift();
      this.bytes -= first.length;
    }
  }

  /** In one line; what a terminal would have written over is left out. */
  get text(): string {
    const lines = Buffer.concat(this.parts)
      .subarray(-messageBytesMax)
      .toString()
      .split("\n")
      .map((line) => line.trimEnd().split("\r").at(-1) ?? "");
    return lines.join(" ").replaceAll(/\s+/g, " ").trim();
  }
}

/** What comes in the first band. Rejects with {@link Refused} when the server gives up, and with ProtocolFault. */
export async function* firstBand(answer: AsyncIterable<Uint8Array>, output: ServerMessages): AsyncIterable<Buffer> {
  const lines = new PktReader(answer);
  for (let line = await lines.next(); line !== null && line !== undefined; line = await lines.next()) {
    const band = line[0];
    const bytes = line.subarray(1);
    if (band === 1) yield bytes;
    else if (band === 2) output.add(Buffer.from(bytes));
    else if (band === 3) throw new Refused(gaveUp(bytes, output));
    else throw new ProtocolFault("what the remote sends is not git's protocol");
  }
}

function gaveUp(last: Buffer, { text }: ServerMessages): string {
  const words = last.toString().slice(0, messageBytesMax).trim();
  return `the remote gives up: ${words}${text === "" ? "" : ` (${text})`}`;
}
