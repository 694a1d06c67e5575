/**
 * The users and groups of a new system on a machine that has some already. /var and /home outlive /etc/passwd, so a name keeps the number
 * that it has on the machine, whatever the image was built with. Formats: passwd(5), group(5), shadow(5), gshadow(5).
 */

export const accountFiles = ["passwd", "group", "shadow", "gshadow"] as const;
export type Accounts = Readonly<Record<(typeof accountFiles)[number], string>>;

export interface Merged {
  readonly accounts: Accounts;
  /** For the initramfs: `uIMAGE=MACHINE` and `gIMAGE=MACHINE` for each number that differs, and in `owned` the tests for find(1). */
  readonly numbers: string;
}

type Entry = readonly string[];
type Table = ReadonlyMap<string, Entry>;

/** Debian's range for system accounts (Policy 9.2.2). */
const systemNumbers = { first: 100, last: 999 };

/** Accounts that only the machine has are kept, and so are its passwords and the members of its groups. */
export function mergeAccounts(machine: Accounts, image: Accounts): Merged {
  const tables = (file: keyof Accounts) => [parse(machine[file]), parse(image[file])] as const;
  const users = renumber(...tables("passwd"));
  const groups = renumber(...tables("group"));
  const merge = (file: keyof Accounts, change: (theirs: Entry, ours: Entry | undefined) => Entry): string => {
    const [ours, theirs] = tables(file);
    const local = [...ours].filter(([name]) => !theirs.has(name)).map(([, entry]) => entry);
    const entries = [...[...theirs].map(([name, entry]) => change(entry, ours.get(name))), ...local];
    return entries.map((entry) => `${entry.join(":")}\n`).join("");
  };
  const numbered = (entry: Entry, at: number, changes: ReadonlyMap<string, string>): Entry =>
    entry.with(at, changes.get(entry[at] ?? "") ?? entry[at] ?? "");
  const accounts = {
    passwd: merge("passwd", (entry) => numbered(numbered(entry, 2, users), 3, groups)),
    group: merge("group", (entry, ours) => withMembers(numbered(entry, 2, groups), ours)),
    shadow: merge("shadow", (entry, ours) => ours ?? entry),
    gshadow: merge("gshadow", (entry, ours) => withMembers(ours ?? entry, entry)),
  };
  const changes = [["u", "-user", users] as const, ["g", "-group", groups] as const];
  const variables = changes.flatMap(([letter, , table]) => [...table].map(([from, to]) => `${letter}${from}=${to}\n`));
  const tests = changes.flatMap(([, test, table]) => [...table.keys()].map((from) => `${test} ${from}`));
  return { accounts, numbers: `${variables.join("")}owned='${tests.join(" -o ")}'\n` };
}

const parse = (text: string): Table =>
  new Map(
    text
      .split("\n")
      .map((line) => line.split(":"))
      .filter((entry) => entry.length >= 4)
      .map((entry) => [entry[0] ?? "", entry]),
  );

/** From the image's number to the machine's. A new name whose number is taken gets a free one. */
function renumber(machine: Table, image: Table): ReadonlyMap<string, string> {
  const numbersOf = (table: Table) => [...table.values()].map((entry) => entry[2]);
  const ours = new Set(numbersOf(machine));
  const taken = new Set([...numbersOf(machine), ...numbersOf(image)]);
  const free = (name: string): string => {
    for (let number = systemNumbers.first; number <= systemNumbers.last; number++)
      if (!taken.has(String(number)) && taken.add(String(number))) return String(number);
    throw new Error(`no number is free for the system account ${name}`);
  };
  const changes = new Map<string, string>();
  for (const [name, [, , from = ""]] of image) {
    const to = machine.get(name)?.[2] ?? (ours.has(from) ? free(name) : from);
    // Both become shell code.
    if (!/^\d+$/.test(from) || !/^\d+$/.test(to)) throw new Error(`the account ${name} has no number`);
    if (to !== from) changes.set(from, to);
  }
  return changes;
}

function withMembers(entry: Entry, other: Entry | undefined): Entry {
  const members = new Set([entry, other].flatMap((each) => each?.[3]?.split(",") ?? []).filter((name) => name !== ""));
  return entry.with(3, [...members].join(","));
}
