/**
 * Reads schedules as users of cronie, Kubernetes and Nomad write them (docs/reference/workload-toml.md#schedules). What can be said in the form that
 * every release evaluates is rewritten to that, and a text in that form stays as it is, so that no stored spec changes.
 */
import { parseDurationMs } from "../../kernel/text/parse-duration.ts";

export interface CronFault {
  readonly message: string;
  readonly hint: string;
}

/** `fields`: five, or six with seconds first. */
export type Reading = { readonly fields: readonly string[] } | { readonly everyMs: number } | CronFault;

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** After so many values it begins again. */
  readonly size: number;
  readonly names?: readonly string[];
  /** Its unit in "@every", for hints. */
  readonly unit?: string;
  readonly isSpecial?: (item: string) => boolean;
  /** Further forms that the field takes, for hints. */
  readonly more?: string;
}

const months = "january february march april may june july august september october november december".split(" ");
const weekdays = "sunday monday tuesday wednesday thursday friday saturday".split(" ");

/** The days that Nomad's schedules name with L, W and #. Items are in capitals, with weekdays as numbers. */
const isSpecialDay = (item: string): boolean => /^(?:LW?|(?:0?[1-9]|[12]\d|3[01])W)$/.test(item);
const isSpecialWeekday = (item: string): boolean => /^[0-7](?:L|#[1-5])$/.test(item);

const allFields: readonly Field[] = [
  { name: "second", min: 0, max: 59, size: 60, unit: "s" },
  { name: "minute", min: 0, max: 59, size: 60, unit: "m" },
  { name: "hour", min: 0, max: 23, size: 24, unit: "h" },
  {
    name: "day",
    min: 1,
    max: 31,
    size: 31,
    unit: "d",
    isSpecial: isSpecialDay,
    more: ", L for the last, LW or 15W for a working day",
  },
  { name: "month", min: 1, max: 12, size: 12, names: months, more: ", or JAN to DEC" },
  {
    name: "weekday",
    min: 0,
    max: 7,
    size: 7,
    names: weekdays,
    isSpecial: isSpecialWeekday,
    more: ", SUN to SAT, FRI#3 for the third Friday, FRIL for the last",
  },
];

const nicknames = new Map(
  Object.entries({
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
  }),
);

const usualHint = 'write minute, hour, day, month and weekday, such as "30 2 * * *"; or "@daily", or "@every 90m"';
const everyMsMax = 366 * 86_400_000;
const fault = (message: string, hint = usualHint): CronFault => ({ message, hint });

export function readCron(written: string): Reading {
  const text = written.trim();
  if (/^@every\b/i.test(text)) return readEvery(text.slice("@every".length));
  if (/^@reboot$/i.test(text)) return fault("a schedule cannot be @reboot", "for a step before each start, write [init]");
  if (text.startsWith("@") && !nicknames.has(text.toLowerCase()))
    return fault(`the schedule ${text} is not known`, `write one of ${[...nicknames.keys()].join(", ")}, or "@every 90m"`);
  const words = (nicknames.get(text.toLowerCase()) ?? text).split(/\s+/).filter((word) => word !== "");
  if (words.length > 5 && /^[/.~]/.test(words.slice(5).find((word) => !/^[\d*?]/.test(word)) ?? ""))
    return fault(
      "the schedule holds a command, as a line of a crontab does",
      "keep the five fields, and move the rest to command",
    );
  if (words.length > 5 && /^\d{4}\b/.test(words.at(-1) ?? "")) return fault("a schedule has no year", "leave the last field out");
  // A seventh field is the year. As a star it says nothing, and is dropped.
  if (words.length === 7 && words[6] === "*") words.pop();
  if (words.length !== 5 && words.length !== 6)
    return fault(`the schedule has ${words.length} ${words.length === 1 ? "field" : "fields"}, and needs 5`);
  const fields: string[] = [];
  for (const [at, field] of allFields.slice(-words.length).entries()) {
    const items = (words[at] ?? "").split(",").map((item) => readItem(item, field));
    const wrong = items.find((item) => typeof item !== "string");
    if (wrong !== undefined)
      return words.length === 5 ? wrong : fault(wrong.message, `${wrong.hint}; of six fields the first is seconds`);
    fields.push(items.filter((item) => typeof item === "string").join(","));
  }
  return { fields };
}

function readEvery(time: string): Reading {
  const everyMs = parseDurationMs(time);
  return everyMs >= 1_000 && everyMs <= everyMsMax && everyMs % 1_000 === 0
    ? { everyMs }
    : fault("@every needs a time in whole seconds, from 1s to 366d", 'for example: "@every 90m"');
}

/** One of a field's items between commas, in its stored form, or its fault. */
function readItem(item: string, field: Field): string | CronFault {
  const { name, min, max, size, isSpecial, unit } = field;
  const wrong = (hint: string): CronFault => fault(`the schedule's ${name} cannot be ${JSON.stringify(item)}`, hint);
  if (isSpecial !== undefined) {
    if (item === "?") return "*";
    const special = item.toUpperCase().replace(/^[A-Z]{3,}?(?=L$|#)/, (word) => String(parseValue(word, field)));
    if (isSpecial(special)) return special;
  }
  if (/^H\b|~/.test(item)) return wrong("Aether picks no random time; write a number");
  const [, star, from = "", to, step] = /^(?:(\*)|([a-z]+|\d+)(?:-([a-z]+|\d+))?)(?:\/(\d+))?$/i.exec(item) ?? [];
  const first = star === undefined ? parseValue(from, field) : min;
  const last = star === undefined ? parseValue(to ?? from, field) : max;
  if (![first, last].every((value) => value >= min && value <= max)) return wrong(`write ${min} to ${max}${field.more ?? ""}`);
  const stride = Number(step ?? 1);
  if (stride === 0) return wrong("write a step of at least 1");
  // cronie takes "*/90", and runs it every 60 minutes.
  if (stride > size)
    return wrong(
      unit === undefined
        ? `write a step of at most ${size}`
        : `a step starts over after ${size}; write "@every ${stride}${unit}"`,
    );
  // A step as large as the whole field matches only its first value.
  if (stride > max) return String(first);
  // A range that wraps around, such as FRI-MON, is written out as a list.
  if (first > last) {
    const count = Math.floor((last + size - first) / stride) + 1;
    return Array.from({ length: count }, (_, at) => ((first - min + at * stride) % size) + min).join(",");
  }
  return item.replaceAll(/[a-z]{4,}/gi, (word) => word.slice(0, 3));
}

/** A name may be cut short after its third letter. */
function parseValue(word: string, { min, names = [] }: Field): number {
  if (/^\d+$/.test(word)) return Number(word);
  const at = word.length < 3 ? -1 : names.findIndex((name) => name.startsWith(word.toLowerCase()));
  return at < 0 ? Number.NaN : at + min;
}

/** The zone that "CRON_TZ=Europe/Berlin 30 2 * * *" names, and the rest. */
export function splitZone(written: string): readonly [zone: string | undefined, cron: string] {
  const [prefix = "", zone] = /^\s*(?:CRON_)?TZ=(\S{1,64})\s+/.exec(written) ?? [];
  return [zone, written.slice(prefix.length)];
}

/** The schedule as it is stored. A text with a fault is kept as it is, so that the rules of the spec can report it. */
export function normaliseSchedule(written: string, timeZone = "UTC"): { readonly cron: string; readonly timeZone: string } {
  const [zone = timeZone, text] = splitZone(written);
  const reading = readCron(text);
  const plain = "fields" in reading ? reading.fields.join(" ") : text;
  // A stored schedule has at most 200 characters, and a range that wraps around may be longer as a list.
  const isKept = plain === text.trim().replaceAll(/\s+/g, " ") || plain.length > 200;
  return { cron: isKept ? text : plain, timeZone: zone };
}
