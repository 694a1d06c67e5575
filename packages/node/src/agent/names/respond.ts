/** From a query's bytes to its answer. It does no I/O. */
import {
  classes,
  flags,
  headerBytes,
  messageBytesMax,
  nameBytes,
  parseMessage,
  rcodes,
  recordBytes,
  types,
  words,
  type Question,
} from "./wire.ts";
import { isInZone, soaRecord, type Zone } from "./zone.ts";

export type Transport = "udp" | "tcp";

export interface Query {
  readonly bytes: Buffer;
  readonly transport: Transport;
  readonly question: Question;
  readonly hasEdns: boolean;
  /** Of an answer that the client takes. */
  readonly bytesMax: number;
}

const plainBytesMax = 512;
/** Fits an IPv6 packet on any link, without fragments. */
const ednsBytesMax = 1_232;
const optRecord = (ttl: number): Buffer => recordBytes(nameBytes(""), types.OPT, ttl, Buffer.alloc(0), ednsBytesMax);
/** BADVERS is 16, and its upper bits stand in the first byte of the TTL. */
const [opt, badVersionOpt] = [optRecord(0), optRecord(1 << 24)];

let turn = 0;

/** The answer; or the query, when it is for the upstream; or null, when it gets no answer. */
export function respond(bytes: Buffer, transport: Transport, zone: () => Zone, tenant: string | null): Buffer | Query | null {
  if (bytes.length < headerBytes || (bytes.readUInt16BE(2) & flags.QR) !== 0) return null;
  if ((bytes.readUInt16BE(2) & flags.opcode) !== 0) return header(bytes, rcodes.NOTIMP, 0, 0, 0, 0);
  // Only the OPT record, and perhaps a signature, may follow the question.
  const isPlain = bytes.readUInt32BE(4) === 0x1_00_00 && bytes.readUInt32BE(8) <= 2;
  const { questions: [question] = [], additionals = [] } = (isPlain && parseMessage(bytes)) || {};
  const [edns, second] = additionals.filter(({ type }) => type === types.OPT);
  if (question === undefined || second !== undefined) return header(bytes, rcodes.FORMERR, 0, 0, 0, 0);
  const bytesMax = transport === "tcp" ? messageBytesMax : Math.min(ednsBytesMax, Math.max(plainBytesMax, edns?.class ?? 0));
  const query: Query = { bytes, transport, question, hasEdns: edns !== undefined, bytesMax };
  if (edns !== undefined && (edns.ttl & 0xff_00_00) !== 0)
    return Buffer.concat([header(bytes, 0, 1, 0, 0, 1), questionOf(query), badVersionOpt]);
  if (question.type === types.AXFR || question.type === types.IXFR) return emptyAnswer(query, rcodes.REFUSED);
  if (!isInZone(question.name)) return query;
  if (question.class !== classes.IN && question.class !== classes.ANY) return emptyAnswer(query, rcodes.REFUSED);
  const found = zone().lookUp(tenant, question.name, question.type);
  if (found === null || found.answers.length === 0)
    return message(query, flags.AA | (found === null ? rcodes.NXDOMAIN : 0), [], [soaRecord], []);
  const room = bytesMax - question.end - (query.hasEdns ? opt.length : 0);
  const answers = fitting(found.answers, (turn = (turn + 1) % 2 ** 30), room);
  const isWhole = answers.records.length === found.answers.length;
  const extra = isWhole ? fitting(found.additionals, 0, answers.room).records : [];
  return message(query, flags.AA | (isWhole || transport === "tcp" ? 0 : flags.TC), answers.records, [], extra);
}

export const emptyAnswer = (query: Query, bits: number): Buffer => message(query, bits, [], [], []);

/** As many as fit, from `start` on and round again, so that clients which take the first are spread. */
function fitting(all: readonly Buffer[], start: number, bytesMax: number) {
  const records: Buffer[] = [];
  let room = bytesMax;
  for (let at = 0; at < all.length; at++) {
    const record = all[(start + at) % all.length];
    if (record === undefined || record.length > room) break;
    room -= record.length;
    records.push(record);
  }
  return { records, room };
}

function message(
  query: Query,
  bits: number,
  answers: readonly Buffer[],
  authorities: readonly Buffer[],
  additionals: readonly Buffer[],
): Buffer {
  const last = query.hasEdns ? [...additionals, opt] : additionals;
  const head = header(query.bytes, bits, 1, answers.length, authorities.length, last.length);
  return Buffer.concat([head, questionOf(query), ...answers, ...authorities, ...last]);
}

const questionOf = ({ bytes, question }: Query): Buffer => bytes.subarray(headerBytes, question.end);

const header = (query: Buffer, bits: number, ...counts: readonly number[]): Buffer =>
  words(
    query.readUInt16BE(0),
    (query.readUInt16BE(2) & (flags.opcode | flags.RD | flags.CD)) | flags.QR | flags.RA | bits,
    ...counts,
  );
