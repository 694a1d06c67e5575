/** The forms over a workload file or a blueprint. A field reads and writes its own keys, so all that no field shows stays as it is. */
import type { Path } from "./toml-place.ts";
import { shellWord } from "./words.ts";

export type Table = Record<string, unknown>;

export interface FormField {
  readonly label: string;
  /** Of its key, from the top of the file. Faults at or below it are this field's. */
  readonly path: Path;
  readonly value: string;
  /** `program`: an artifact, an image, or a file of this computer. */
  readonly type?: "text" | "lines" | "check" | "program";
  readonly options?: readonly string[];
  readonly placeholder?: string;
  readonly hint?: string;
  /** Changes the file's tree for an answer other than `value`. */
  readonly write: (tree: Table, answer: string) => void;
  readonly isShown?: (tree: Table) => boolean;
}

export interface FieldGroup {
  readonly title: string;
  readonly fields: readonly FormField[];
}

const isTable = (value: unknown): value is Table => typeof value === "object" && value !== null;
const valueAt = (tree: unknown, path: Path): unknown => path.reduce((at, key) => (isTable(at) ? at[key] : undefined), tree);
const tablesAt = (tree: Table, path: Path): Table[] => [valueAt(tree, path)].flat().filter(isTable);
const formatValue = (value: unknown): string => (["string", "number"].includes(typeof value) ? String(value) : "");
const numberOf = (answer: string): unknown => (/^\d+(?:\.\d+)?$/.test(answer) ? Number(answer) : answer);

/** An empty text or undefined removes the key, and with it the tables above that become empty, except services and jobs. */
function setAt(tree: Table, [key, ...rest]: Path, value: unknown): void {
  const isRemoved = value === undefined || value === "";
  if (rest.length > 0) {
    if (!isTable(tree[key!])) tree[key!] = typeof rest[0] === "number" ? [] : {};
    setAt(tree[key!] as Table, rest, value);
    if (Object.keys(tree[key!] as Table).length > 0 || key === "services" || key === "jobs") return;
  } else if (!isRemoved) return void (tree[key!] = value);
  if (Array.isArray(tree)) tree.splice(key as number, 1);
  else delete tree[key!];
}

/** Plain words become a list, which needs no shell in the image. All else stays one text, for `sh -c`. */
export function parseCommand(text: string): string | readonly string[] {
  const piece = /'[^']*'|"[^"$`\\]*"|\$\{\w+:[\w./-]+\}|[\w./:=@%+,-]/g;
  const words: readonly string[] = text.match(new RegExp(`(?:${piece.source})+`, "g")) ?? [];
  // A line break outside quotes begins another command.
  const isPlain = /^[ \t]*$/.test(text.trim().replaceAll(piece, "")) && !/^(?:\w+=|(?:exec|cd|\.)$)/.test(words[0] ?? "exec");
  return isPlain ? words.map((word) => word.replaceAll(piece, (one) => (/^['"]/.test(one) ? one.slice(1, -1) : one))) : text;
}

/** An export writes a text for the shell as a list. */
function commandText(command: unknown): string {
  if (!Array.isArray(command)) return formatValue(command);
  const words = command.map(String);
  const isScript = words.length === 3 && words[0] === "/bin/sh" && words[1] === "-c" && !words[2]!.includes("\n");
  return isScript && typeof parseCommand(words[2]!) === "string" ? words[2]! : words.map(shellWord).join(" ");
}

/** A value that a line cannot hold as it is, is in JSON's quotes. */
const variableLine = ([name, value]: [string, unknown]): string =>
  `${name}=${/^["\s]|[\n\r]|\s$/.test(String(value)) ? JSON.stringify(value) : String(value)}`;

function parseVariable(line: string): [string, string] {
  const [, name = "", value = ""] = /^\s*(?:export\s+)?([^=]*?)\s*(?:=\s*(.*?)\s*)?$/s.exec(line) ?? [];
  try {
    return [name, value.startsWith('"') ? String(JSON.parse(value)) : value];
  } catch {
    return [name, value];
  }
}

type Extras = Partial<Omit<FormField, "label" | "path">> & { readonly parse?: (answer: string) => unknown };

/** Makes the fields of the table at `base`. */
const fieldMaker =
  (tree: Table, base: Path) =>
  (label: string, keys: Path, { parse = (answer) => answer, ...extras }: Extras = {}): FormField => {
    const path = [...base, ...keys];
    const write = (target: Table, answer: string): void => setAt(target, path, answer.trim() === "" ? undefined : parse(answer));
    const value = extras.value ?? formatValue(valueAt(tree, path));
    // An input of one line drops line breaks.
    return { label, path, value, write, ...(/[\n\r]/.test(value) && { type: "lines" }), ...extras };
  };

const checkField = (label: string, path: Path, isOn: boolean, on: unknown, off?: unknown): FormField => ({
  label,
  path,
  type: "check",
  value: isOn ? "on" : "",
  write: (to, answer) => setAt(to, path, answer ? structuredClone(on) : off),
});

function commonFields(tree: Table, base: Path, isVm = false) {
  const field = fieldMaker(tree, base);
  const command = valueAt(tree, [...base, "command"]);
  const variables = valueAt(tree, [...base, "environment"]);
  return {
    image: field("Image", ["image"], { type: "program", placeholder: "docker.io/library/nginx:1.27" }),
    artifact: field("Program", ["artifact"], { type: "program", hint: "A jar, a binary or an archive." }),
    command: field("Command", ["command"], {
      value: commandText(command),
      parse: parseCommand,
      hint: "Empty: that of the image, or the program itself.",
    }),
    cpu: field("CPU cores", ["cpu"], { parse: numberOf, placeholder: isVm ? "1" : "0.5" }),
    memory: field("Memory", ["memory"], { placeholder: isVm ? "512MiB" : "256MiB" }),
    port: field("Port inside", ["ports", 0, "to"], { parse: numberOf, hint: "The one that it listens on." }),
    listens: checkField("It listens on the port in $PORT", [...base, "ports"], valueAt(tree, [...base, "ports"]) !== undefined, [
      { name: "http" },
    ]),
    health: field("Health check path", ["health", "path"], { hint: "Such as /healthz." }),
    variables: field("Variables", ["environment"], {
      type: "lines",
      value: isTable(variables) ? Object.entries(variables).map(variableLine).join("\n") : "",
      parse: (answer) =>
        Object.fromEntries(
          answer
            .split("\n")
            .filter((line) => /^\s*[^#\s]/.test(line))
            .map(parseVariable),
        ),
      hint: "NAME=value on each line. For a password: NAME=${secrets:path}",
    }),
  };
}

/** The size of the root disk, or the size and path of the first volume, of the table at `base`. Without a size there is no volume. */
function volumeFields(tree: Table, base: Path, isRoot = false): readonly FormField[] {
  const list = [...base, "volumes"];
  const volumes = tablesAt(tree, list);
  const found = volumes.findIndex(({ path }) => !isRoot || path === "/");
  const at = found < 0 ? volumes.length : found;
  const blankOf = (now: Table): Table => {
    const isContainer = valueAt(now, [...base, "kind"]) === "container" || valueAt(now, [...base, "image"]) !== undefined;
    return isRoot ? { name: "root", path: "/" } : { name: "data", path: isContainer ? "/data" : "data" };
  };
  const field = fieldMaker(tree, [...list, at]);
  const size = field(isRoot ? "Root disk size" : "Volume size", ["size"], {
    hint: isRoot ? "Empty: the disk is lost at each stop or update." : "Such as 1GiB. Empty: no volume.",
    write: (to, answer) =>
      setAt(to, [...list, at], answer && { ...blankOf(to), ...(valueAt(to, [...list, at]) as Table), size: answer }),
  });
  const path = field("Volume path", ["path"], {
    placeholder: formatValue(blankOf(tree)["path"]),
    isShown: (now) => tablesAt(now, list).length >= Math.max(at + 1, volumes.length),
  });
  return isRoot ? [size] : [size, path];
}

function workloadGroups(tree: Table): readonly FieldGroup[] {
  const machineKeys = ["engine", "machine", "kernel", "cdrom", "firmware", "cloud_init", "display", "network"];
  const inferred = machineKeys.some((key) => key in tree) ? "vm" : "image" in tree || "build" in tree ? "container" : "process";
  const kind = tree["kind"] ?? inferred;
  const field = fieldMaker(tree, []);
  const { image, artifact, command, cpu, memory, port, health, listens, variables } = commonFields(tree, [], kind === "vm");
  const count = field("Instances", ["replicas"], { parse: numberOf, placeholder: "1" });
  const size = [...(tree["type"] === "daemon" ? [] : [count]), cpu, memory];
  if (kind === "vm") {
    const disk = { ...image, label: "Disk image", placeholder: "", hint: "A qcow2 or raw file, such as a cloud image." };
    const cdrom = field("Installation CD", ["cdrom"], { type: "program", hint: "An ISO file. It boots if the disk does not." });
    const root = volumeFields(tree, [], true);
    const userData = field("cloud-init user data", ["cloud_init", "user_data"], { type: "lines", placeholder: "#cloud-config" });
    const screen = checkField("It has a screen", ["display"], (tree["display"] ?? "cdrom" in tree) === true, true, false);
    const network = field("Network", ["network", "name"], { hint: "Empty: a private one, behind its node." });
    return [
      { title: "What runs", fields: [disk, cdrom, userData, screen] },
      { title: "Size", fields: [...size, ...root] },
      { title: "Network", fields: [network, port] },
    ];
  }
  const isProcess = kind === "process";
  const volume = volumeFields(tree, []);
  return [
    { title: "What runs", fields: [isProcess ? artifact : image, command, variables] },
    { title: "Size", fields: [...size, ...volume] },
    { title: "Network", fields: [isProcess ? listens : port, health] },
  ];
}

/** How a service is released. The keys of `[deployment]` count where the service has none. */
function releaseFields(tree: Table, base: Path): readonly FormField[] {
  const field = fieldMaker(tree, [...base, "deployment"]);
  const effective = (of: Table, key: string) => valueAt(of, [...base, "deployment", key]) ?? valueAt(of, ["deployment", key]);
  const stepsOf = (of: Table): Table[] => {
    const usual = [5, 25, 50].map((percent) => ({ percent, observe: percent === 5 ? "5m" : "10m" }));
    return [effective(of, "steps") ?? usual].flat().filter(isTable);
  };
  const steps = stepsOf(tree);
  const path = [...base, "deployment", "steps"];
  const isShown = (now: Table): boolean => effective(now, "strategy") === "canary";
  const listed = (answer: string): readonly string[] => answer.split(/\s*,\s*/).filter(Boolean);
  return [
    field("Strategy", ["strategy"], {
      value: formatValue(effective(tree, "strategy")) || "immediate",
      options: ["immediate", "rolling", "canary", "blue-green", "ab"],
    }),
    field("Canary steps, in percent", ["steps"], {
      value: steps.map(({ percent }) => formatValue(percent)).join(", "),
      isShown,
      write: (to, answer) =>
        setAt(
          to,
          path,
          (answer.match(/[^\s,%]+/g) ?? []).map((one, at) => ({ ...(steps[at] ?? steps.at(-1)), percent: numberOf(one) })),
        ),
    }),
    field("Time of each step", ["steps", "times"], {
      value: steps.map(({ observe }) => formatValue(observe) || "5m").join(", "),
      hint: "The last time holds for all further steps.",
      isShown,
      write: (to, answer) =>
        setAt(
          to,
          path,
          stepsOf(to).map((step, at) => ({ ...step, observe: listed(answer)[at] ?? listed(answer).at(-1) ?? "5m" })),
        ),
    }),
  ];
}

function applicationGroups(tree: Table, isNew: boolean): readonly FieldGroup[] {
  return ["services", "jobs"].flatMap((list) =>
    tablesAt(tree, [list]).map((table, at): FieldGroup => {
      const base = [list, at];
      const title = `${list === "jobs" ? "Job" : "Service"} ${formatValue(table["name"])}`.trim();
      const field = fieldMaker(tree, base);
      const common = commonFields(tree, base);
      const isBlank = !["image", "artifact", "command"].some((key) => key in table);
      const hasImage = isBlank || "image" in table;
      const program = [...(hasImage ? [common.image] : []), ...("image" in table ? [] : [common.artifact]), common.command];
      if (list === "jobs") return { title, fields: [...program, common.variables] };
      const [route] = tablesAt(table, ["routes"]);
      const host = field("Public host name", ["routes", 0, "host"], {
        value: route === undefined ? "" : formatValue(route["host"]) || "*",
        hint: "* is any name. Empty: not public.",
        write: (to, answer) => setAt(to, [...base, "routes", 0], answer && { ...route, host: answer }),
      });
      // Else a new program would be released under the version of the old one.
      const version = formatValue(table["version"] ?? tree["version"]);
      const versioned = (each: FormField): FormField => ({
        ...each,
        write(to, answer) {
          each.write(to, answer);
          setAt(to, [...base, "version"], answer.split(/[/:]/).at(-1)!.slice(0, 64));
        },
      });
      const isAlone = tablesAt(tree, ["services"]).length === 1;
      const name = field("Service name", ["name"], { hint: "Unique in the cluster." });
      const uses = field("Uses", ["uses"], {
        value: [table["uses"] ?? []].flat().map(formatValue).join(", "),
        parse: (answer) => answer.match(/[^\s,]+/g) ?? [],
        hint: "Other services. In a variable, ${services:NAME} is the address of one.",
      });
      const fields = [
        ...(!isAlone && (isNew || isBlank) ? [name] : []),
        ...program.map((each) => (each === common.command || version === "" ? each : versioned(each))),
        common.variables,
        field("Version", ["version"], { value: "", placeholder: version, hint: "Empty: it follows the program's name." }),
        field("Instances", ["instances"], {
          parse: numberOf,
          placeholder: "1",
          ...(!isNew && { hint: "A number from Scale stays, unless you change this one." }),
        }),
        common.cpu,
        common.memory,
        ...volumeFields(tree, base),
        ...(isAlone && !("uses" in table) ? [] : [uses]),
        ...(route !== undefined && "port" in route ? [] : [host]),
        // A route brings a port with it.
        ...("image" in table || route !== undefined ? [] : [common.listens]),
        ...(hasImage ? [common.port] : []),
        common.health,
      ];
      return { title, fields: [...fields, ...releaseFields(tree, base)] };
    }),
  );
}

/** None for a file that is neither a workload's nor a blueprint. */
export function formOf(tree: Table, isNew: boolean): readonly FieldGroup[] {
  const isWorkload = !("id" in tree) && ["name", "command", "artifact", "image"].some((key) => key in tree);
  const groups = "services" in tree ? applicationGroups(tree, isNew) : isWorkload ? workloadGroups(tree) : [];
  const write = (to: Table, answer: string): void => void (to["name"] = answer);
  const name = fieldMaker(tree, [])("Name", ["name"], { write, hint: "Lower-case letters, digits and hyphens." });
  return isNew && groups.length > 0 ? [{ title: "", fields: [name] }, ...groups] : groups;
}

/** With a blank service at the end. One that had the application's name for lack of its own keeps it. */
export const withNewService = (tree: Table): Table => ({
  ...tree,
  services: [...tablesAt(tree, ["services"]).map((service) => ({ name: tree["name"], ...service })), {}],
});

export const fieldName = ({ path }: FormField): string => path.join(".");

/** As a textarea holds it. */
const withLineFeeds = (text: string): string => text.replaceAll(/\r\n?/g, "\n");

/** Always from the tree that the form began with, so a field that is emptied and typed again loses nothing beside it. */
export function withAnswers(tree: Table, fields: readonly FormField[], answers: Readonly<Record<string, string>>): Table {
  const changed = structuredClone(tree);
  for (const field of fields) {
    const answer = answers[fieldName(field)] ?? (field.type === "check" ? "" : field.value);
    if (withLineFeeds(answer) !== withLineFeeds(field.value) && field.isShown?.(changed) !== false)
      field.write(changed, field.type === "lines" ? answer : answer.trim());
  }
  return changed;
}
