/** Turns the bytes of a DNS query into its answer, from the cluster's zone. It does no I/O. Section and flag names are those of RFC 1035. */
import { randomInt } from "node:crypto";
import {
  addressData,
  classes,
  flags,
  headerBytes,
  messageBytesMax,
  nameBytes,
  parseMessage,
  questionName,
  rcodes,
  recordBytes,
  types,
  words,
  type Question,
} from "./wire.ts";
import { isInZone, soaRecord, type Records, type Zone } from "./zone.ts";

export type Transport = "udp" | "tcp";

export interface Query {
  readonly bytes: Buffer;
  readonly transport: Transport;
  readonly question: Question;
  readonly hasEdns: boolean;
  /** The size of the largest answer that the client accepts. */
  readonly bytesMax: number;
}

const addressTtlSeconds = 1;
const plainBytesMax = 512;
/** Fits an IPv6 packet on any link, without fragments. */
const ednsBytesMax = 1_232;
const optRecord = (ttl: number): Buffer => recordBytes(nameBytes(""), types.OPT, ttl, Buffer.alloc(0), ednsBytesMax);
/**
 * The OPT records that answer a query with EDNS. The second carries the error BADVERS (16), whose upper bits stand in the first byte of the
 * TTL.
 */
const opt = optRecord(0);
const badVersionOpt = optRecord(1 << 24);

/** A parsed query with its answers, cached for the next query with the same bytes. */
interface Prepared {
  readonly query: Query;
  readonly records: Records | null;
  /** The answer for each turn of the rotation, made when it is first due. */
  readonly answers: (Buffer | undefined)[];
}

/**
 * The cache of one zone's parsed queries; `bytes` is an estimate of its size. The agent runs without V8's optimising compilers, so parsing a
 * query again would cost more than its system calls.
 */
const prepared = { zone: undefined as Zone | undefined, byQuery: new Map<string, Prepared>(), bytes: 0 };
const preparedBytesMax = 2 ** 20;
const turns = new WeakMap<Records, number>();

/** Returns the answer; or the parsed query, if it is for another domain and must be forwarded; or null, if it gets no answer. */
export function respond(
  bytes: Buffer,
  transport: Transport,
  zone: () => Zone,
  tenant: string | null,
  scope?: string,
): Buffer | Query | null {
  if (bytes.length < headerBytes) return null;
  if (prepared.zone !== zone() || prepared.bytes > preparedBytesMax) {
    prepared.byQuery.clear();
    prepared.zone = zone();
    prepared.bytes = 0;
  }
  // The first two bytes are the id, which differs between queries that are otherwise the same.
  const key = `${transport} ${tenant ?? ""} ${scope ?? ""} ${bytes.toString("latin1", 2)}`;
  let known = prepared.byQuery.get(key);
  if (known === undefined) {
    const query = readQuery(bytes, transport);
    if (query === null || Buffer.isBuffer(query) || !isInZone(query.question.name)) return query;
    if (query.question.class !== classes.IN && query.question.class !== classes.ANY) return emptyAnswer(query, rcodes.REFUSED);
    known = { query, records: prepared.zone.lookUp(tenant, query.question.name, query.question.type, scope), answers: [] };
    prepared.byQuery.set(key, known);
    prepared.bytes += 500 + 2 * bytes.length;
  }
  const turn = known.records === null ? 0 : nextTurn(known.records);
  let answer = known.answers[turn];
  if (answer === undefined) {
    answer = known.answers[turn] = encodeAnswer(known, turn);
    prepared.bytes += 200 + answer.length;
  }
  // The cached answer is shared, so this query's id is written into a copy.
  const own = Buffer.allocUnsafe(answer.length);
  own.set(answer);
  own.writeUInt16BE(bytes.readUInt16BE(0));
  return own;
}

/**
 * The round-robin position. Each set of records has its own: with a shared counter, a client that asks for two names in turn would always get
 * the same one of two instances.
 */
function nextTurn(records: Records): number {
  const count = records.answers.length;
  if (count < 2) return 0;
  const turn = ((turns.get(records) ?? randomInt(count)) + 1) % count;
  turns.set(records, turn);
  return turn;
}

/** Returns the parsed query, or the answer that refuses it, or null for a message that is itself a response. */
export function readQuery(bytes: Buffer, transport: Transport): Buffer | Query | null {
  if ((bytes.readUInt16BE(2) & flags.QR) !== 0) return null;
  if ((bytes.readUInt16BE(2) & flags.opcode) !== 0) return header(bytes, rcodes.NOTIMP, 0, 0, 0, 0);
  // The header's four counts, read in pairs: one question and no answer; no authority and at most two additional records. Only the OPT
  // record, and perhaps a signature, may follow the question.
  const isPlain = bytes.readUInt32BE(4) === 0x1_00_00 && bytes.readUInt32BE(8) <= 2;
  const { questions: [question] = [], additionals = [] } = (isPlain && parseMessage(bytes)) || {};
  const [edns, second] = additionals.filter(({ type }) => type === types.OPT);
  if (question === undefined || second !== undefined) return header(bytes, rcodes.FORMERR, 0, 0, 0, 0);
  const bytesMax = transport === "tcp" ? messageBytesMax : Math.min(ednsBytesMax, Math.max(plainBytesMax, edns?.class ?? 0));
  const query: Query = { bytes, transport, question, hasEdns: edns !== undefined, bytesMax };
  // The second byte of an OPT record's TTL is the version of EDNS. Only version 0 is known.
  if (edns !== undefined && (edns.ttl & 0xff_00_00) !== 0)
    return Buffer.concat([header(bytes, 0, 1, 0, 0, 1), questionOf(query), badVersionOpt]);
  if (question.type === types.AXFR || question.type === types.IXFR) return emptyAnswer(query, rcodes.REFUSED);
  return query;
}

function encodeAnswer({ query, records: found }: Prepared, turn: number): Buffer {
  const { bytesMax, question, transport } = query;
  if (found === null || found.answers.length === 0)
    return message(query, flags.AA | (found === null ? rcodes.NXDOMAIN : 0), [], [soaRecord], []);
  const room = bytesMax - question.end - (query.hasEdns ? opt.length : 0);
  const answers = fitting(found.answers, turn, room);
  const isWhole = answers.records.length === found.answers.length;
  const extra = isWhole ? fitting(found.additionals, 0, answers.room).records : [];
  return message(query, flags.AA | (isWhole || transport === "tcp" ? 0 : flags.TC), answers.records, [], extra);
}

/** An answer that the zone does not have. */
export function addressAnswer(query: Query, host: string): Buffer {
  const { type, data } = addressData(host);
  const isAsked = query.question.type === type || query.question.type === types.ANY;
  return message(query, flags.AA, isAsked ? [recordBytes(questionName, type, addressTtlSeconds, data)] : [], [], []);
}

export const rcodeOf = (answer: Buffer): number => answer.readUInt16BE(2) & flags.rcode;

export const emptyAnswer = (query: Query, bits: number): Buffer => message(query, bits, [], [], []);

/** Takes as many records as fit, from `start` on and round again, so that clients which use the first record are spread over the instances. */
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

/** The header of the answer to `query`. `bits`: flags and response code. `counts`: questions, answers, authorities and additional records. */
const header = (query: Buffer, bits: number, ...counts: readonly number[]): Buffer =>
  words(
    query.readUInt16BE(0),
    (query.readUInt16BE(2) & (flags.opcode | flags.RD | flags.CD)) | flags.QR | flags.RA | bits,
    ...counts,
  );
