/** Exchanges messages with a name server over TCP, signed with TSIG (RFC 8945). */
import { createHmac, timingSafeEqual } from "node:crypto";
import { connect } from "node:net";
import { parseAddress } from "@aether/core/internal/kernel/address";
import {
  classes,
  flags,
  framed,
  readMessages,
  nameBytes,
  parseMessage,
  rcodes,
  readName,
  recordBytes,
  types,
  words,
  type Message,
} from "../../agent/delivery/dns/wire.ts";
import { answerBytesMax, requestMs } from "./sink.ts";

export interface TsigKey {
  readonly name: string;
  /** "hmac-sha256". */
  readonly algorithm: string;
  readonly secret: Buffer;
}

export interface Answer extends Message {
  readonly bytes: Buffer;
}

/** How far the server's clock may be from the time in the signature. */
const fudgeSeconds = 300;
const keyErrors = new Map([
  [16, "the key's secret is not the server's (BADSIG)"],
  [17, "the server has no key of that name and algorithm (BADKEY)"],
  [18, "the server's clock is more than 5 minutes from the leader's (BADTIME)"],
]);

export const rcodeOf = (message: Message): string =>
  Object.entries(rcodes).find(([, code]) => code === (message.flags & flags.rcode))?.[0] ?? `code ${message.flags & flags.rcode}`;

/** The answers up to the one that `isLast`, or to the first with an error code. All are verified. */
export async function exchange(
  server: string,
  key: TsigKey,
  request: Buffer,
  isLast: (answer: Answer) => boolean,
  signal: AbortSignal,
): Promise<readonly Answer[]> {
  const signed = sign(request, key);
  const limit = AbortSignal.timeout(requestMs);
  const answers = new Array<Answer>();
  const socket = connect({ port: 0, ...parseAddress(server), signal: AbortSignal.any([signal, limit]) });
  socket.write(framed(signed.bytes));
  // In an answer of several messages only the first and the last must be signed. The next signature covers the `unsigned` ones before it.
  let mac = signed.mac;
  let unsigned = new Array<Buffer>();
  let size = 0;
  try {
    for await (const bytes of readMessages(socket)) {
      const message = parseMessage(bytes);
      if (message?.id !== request.readUInt16BE(0)) throw new Error("its answer is no DNS answer");
      if ((size += bytes.length) > answerBytesMax) throw new Error("its answer has more than 64 MiB");
      const answer = { ...message, bytes };
      const isEnd = rcodeOf(answer) !== "NOERROR" || isLast(answer);
      if (answer.additionals.at(-1)?.type === types.TSIG) {
        mac = verify(answer, key, mac, unsigned, answers.length === 0);
        unsigned = [];
      } else if (isEnd || answers.length === 0) throw new Error(`it answers ${rcodeOf(answer)} without a signature`);
      else unsigned.push(bytes);
      answers.push(answer);
      if (isEnd) return answers;
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (limit.aborted) throw new Error(`no answer within ${requestMs / 1_000} s`, { cause: error });
    if (error instanceof RangeError) throw new Error("its signature is malformed", { cause: error });
    throw code === undefined ? error : new Error(`cannot reach it (${code})`, { cause: error });
  }
  throw new Error("it closed the connection without an answer");
}

/** Appends the TSIG record. `words` writes 16-bit numbers; the time has 48 bits, and `words(0, 0)` is "no error, no other data". */
function sign(message: Buffer, key: TsigKey) {
  const seconds = Math.floor(Date.now() / 1_000);
  const timers = words(Math.floor(seconds / 2 ** 32), seconds >>> 16, seconds & 0xff_ff, fudgeSeconds);
  const mac = macOf(key, [message, keyVariables(key), timers, words(0, 0)]);
  const data = Buffer.concat([nameBytes(key.algorithm), timers, words(mac.length), mac, message.subarray(0, 2), words(0, 0)]);
  const bytes = Buffer.concat([message, recordBytes(nameBytes(key.name), types.TSIG, 0, data, classes.ANY)]);
  // The header's count of additional records, at offset 10, now includes the TSIG record.
  bytes.writeUInt16BE(message.readUInt16BE(10) + 1, 10);
  return { bytes, mac };
}

/** Verifies an answer and returns its MAC. Each MAC covers the one before it, so an old answer cannot be replayed. */
function verify(
  { bytes, additionals }: Answer,
  key: TsigKey,
  before: Buffer,
  unsigned: readonly Buffer[],
  isFirst: boolean,
): Buffer {
  const { start = 0, dataAt = 0, end } = additionals.at(-1) ?? {};
  // The record's data: algorithm name, timers (8 bytes), the MAC's length (2), the MAC, original id (2), error (2), and other data.
  const timersAt = readName(bytes, dataAt).end;
  const macEnd = timersAt + 10 + bytes.readUInt16BE(timersAt + 8);
  const timers = bytes.subarray(timersAt, timersAt + 8);
  const mac = bytes.subarray(timersAt + 10, macEnd);
  const error = bytes.readUInt16BE(macEnd + 2);
  if (error !== 0) throw new Error(keyErrors.get(error) ?? `it refuses the key with error ${error}`);
  // The message as it was signed: with its original id, and without the TSIG record.
  const message = [
    bytes.subarray(macEnd, macEnd + 2),
    bytes.subarray(2, 10),
    words(additionals.length - 1),
    bytes.subarray(12, start),
  ];
  const variables = isFirst ? [keyVariables(key), timers, bytes.subarray(macEnd + 2, end)] : [timers];
  const expected = macOf(key, [words(before.length), before, ...unsigned, ...message, ...variables]);
  if (mac.length !== expected.length || !timingSafeEqual(mac, expected)) throw new Error("its answer has a wrong signature");
  return mac;
}

/** The part of the signed data that names the key: its name, the class ANY, a TTL of 0, and the algorithm (RFC 8945, 4.3.3). */
const keyVariables = ({ name, algorithm }: TsigKey): Buffer =>
  Buffer.concat([nameBytes(name), words(classes.ANY, 0, 0), nameBytes(algorithm)]);

const macOf = ({ algorithm, secret }: TsigKey, parts: readonly Buffer[]): Buffer =>
  createHmac(algorithm.slice("hmac-".length), secret).update(Buffer.concat(parts)).digest();
