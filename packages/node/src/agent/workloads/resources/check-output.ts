/** What a failed check or program has printed, made fit for the replicated log: short lines of plain text without the task's secrets. */
import { stripVTControlCharacters } from "node:util";

const shownHeadChars = 80;
const shownTailChars = 120;
/** Programs cut, wrap and quote values, so every piece of this length is hidden. A shorter secret is hidden where it stands whole. */
const pieceChars = 8;
/** Settings such as `1` or `db` are secrets too. A shorter one than this is hidden only as a word, or it would shred addresses and names. */
const inWordCharsMin = 4;
const wordPattern = /[\p{L}\p{N}]+(?:[._-][\p{L}\p{N}]+)*/gu;

/** The beginning and the end. Most programs name the error first, and a Python traceback names it last. */
export function redactedExcerpt(output: string, secrets: readonly string[]): string {
  const whole = plain(output);
  if (whole.length <= shownHeadChars + shownTailChars) return redactedSlice(whole, 0, whole.length, secrets);
  const head = redactedSlice(whole, 0, shownHeadChars, secrets);
  return `${head}…${redactedSlice(whole, whole.length - shownTailChars, whole.length, secrets)}`;
}

function redactedSlice(whole: string, start: number, end: number, secrets: readonly string[]): string {
  // The margins let a secret be recognised that a cut divides.
  const from = Math.max(0, start - pieceChars);
  const text = whole.slice(from, end + pieceChars);
  const marked = [...hiddenIn([text], secrets)].map((isHidden, at) => (isHidden === 1 ? "\0" : text[at])).join("");
  return marked
    .slice(start - from, end - from)
    .replaceAll(/\0+/g, "***")
    .toWellFormed();
}

/** Each line has at most `charsMax` characters, and empty ones are left out. A secret is also recognised where a line break divides it. */
export function redactedLines(output: readonly string[], secrets: readonly string[], charsMax: number): readonly string[] {
  // A password in an address is masked even if it is no secret of the cluster.
  const whole = output.map((line) => plain(line).replaceAll(/(:\/\/[^\s:/@]*:)[^\s/]+@/g, "$1***@"));
  const lines = whole.filter((line) => line !== "").map((line) => line.slice(0, charsMax + pieceChars));
  const hidden = hiddenIn(lines, secrets);
  let offset = 0;
  return lines.map((line) => {
    const marked = line.split("").map((unit, at) => (hidden[offset + at] === 1 ? "\0" : unit));
    offset += line.length;
    const shown = marked.slice(0, charsMax).join("").replaceAll(/\0+/g, "***");
    const isCut = line.length > charsMax || shown.length > charsMax;
    return (isCut ? `${shown.slice(0, charsMax - 1)}…` : shown).toWellFormed();
  });
}

const plain = (text: string): string =>
  stripVTControlCharacters(text)
    .replaceAll(/\p{Cf}/gu, "")
    .replaceAll(/[\s\p{Cc}]+/gu, " ")
    .trim();

/** 1 for each character of the joined lines that may be of a secret. */
function hiddenIn(lines: readonly string[], secrets: readonly string[]): Uint8Array {
  const text = lines.join("");
  const hidden = new Uint8Array(text.length);
  const joints = findJoints(lines);
  for (const form of new Set(secrets.flatMap(encodedForms))) {
    const chars = Math.min(pieceChars, form.length);
    const isInWord = (at: number): boolean => chars < inWordCharsMin && (joints.has(at) || joints.has(at + chars));
    for (let at = 0; at + chars <= text.length; at++)
      if (form.includes(text.slice(at, at + chars)) && !isInWord(at)) hidden.fill(1, at, at + chars);
  }
  return hidden;
}

/** The offsets in the joined lines that lie between two characters of one word. */
function findJoints(lines: readonly string[]): ReadonlySet<number> {
  const joints = new Set<number>();
  let offset = 0;
  for (const line of lines) {
    for (const { 0: word, index } of line.matchAll(wordPattern))
      for (let at = 1; at < word.length; at++) joints.add(offset + index + at);
    offset += line.length;
  }
  return joints;
}

/** The secret as it is, and encoded for a URL, JSON, hex and Base64. Base64 has three forms, by its offset in a longer text such as Basic auth. */
function encodedForms(secret: string): readonly string[] {
  const bytes = Buffer.from(secret);
  // Leave out the characters at both ends that also depend on the bytes beside the secret.
  const base64 = [0, 1, 2].map((before) =>
    Buffer.concat([Buffer.alloc(before), bytes])
      .toString("base64")
      .slice(Math.ceil((before * 4) / 3), Math.floor(((before + bytes.length) * 4) / 3)),
  );
  const encoded = [...base64, bytes.toString("hex")];
  // A program may print a single line of a secret.
  const lines = secret.split("\n", 100).filter((line) => line.length < pieceChars && /\w/.test(line));
  return [
    ...[secret, ...lines, encodeURIComponent(secret.toWellFormed()), JSON.stringify(secret).slice(1, -1)].map(plain),
    ...encoded.filter((form) => form.length >= 4),
  ].filter((form) => form !== "");
}
