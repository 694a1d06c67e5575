/** Turns the short forms of a service into the long ones, and its paths into absolute ones, so that files can be merged. */
import { join, posix, resolve } from "node:path";
import { child, ComposeFault, entriesOf, isTable, itemsOf, scalarText, tableAt, textAt, withFields, type Node } from "./tree.ts";
import { carryUses } from "./variable-uses.ts";

export interface Origin {
  /** What relative paths begin at. */
  readonly folder: string;
  readonly home: string;
  readonly warn: (fault: ComposeFault) => void;
}

type Form = (node: Node, origin: Origin) => Node;

/** Marks a bind whose source was written as a relative path, or with `~`. Such a path is the user's own, and no folder of a node. */
export const ownPathMark = "x-own-path";

export const absolutePath = (path: string, { folder, home }: Pick<Origin, "folder" | "home">): string =>
  resolve(folder, /^~(?:\/|$)/.test(path) ? join(home, path.slice(1)) : path);

const eachItem =
  (form: (item: Node, origin: Origin) => Node | readonly Node[]): Form =>
  (node, origin) => ({ ...node, value: itemsOf(node).flatMap((item) => form(item, origin)) });

const countFrom = (first: number, length: number): readonly number[] => Array.from({ length }, (_, at) => first + at);

/** A list of `NAME=VALUE`, or of names, as a mapping. */
const pairs = (node: Node): Node =>
  isTable(node)
    ? node
    : tableAt(
        node,
        itemsOf(node).map((item) => {
          const [, name = "", value = null] = /^([^=]*)(?:=(.*))?$/s.exec(scalarText(item) ?? "") ?? [];
          const uses = carryUses(item.uses ?? [], value ?? "", countFrom(name.length + 1, value?.length ?? 0));
          return [name, { place: { ...item.place, key: `${item.place.key}.${name}` }, value, uses }];
        }),
      );

/** The short form is the value of one field. */
const orField = (node: Node, field: string): Node => (isTable(node) ? node : tableAt(node, [[field, node.value as string]]));

const withPath = (node: Node, field: string, origin: Origin): Node => {
  const path = textAt(node, field);
  return path === undefined ? node : withFields(node, { [field]: absolutePath(path, origin) });
};

/** A Git repository or another URL, which the engine would fetch. */
export const isRemote = (context: string): boolean => /^(?:[a-z][\w+-]+:\/\/|git@|github\.com\/)/.test(context);

/** Such as `nvidia.com/gpu=0:1`, in which the colon separates nothing. */
export const isCdiName = (source: string): boolean => /^[^/:]+\/[^/:]+=/.test(source);

const forms: Readonly<Record<string, Form>> = {
  environment: pairs,
  labels: pairs,
  deploy: (node) => {
    const labels = child(node, "labels");
    return withFields(node, { labels: labels && pairs(labels) });
  },
  sysctls: pairs,
  networks: pairs,
  command: words,
  entrypoint: words,
  tmpfs: eachItem((item) => item),
  ports: eachItem(ports),
  volumes: eachItem(volume),
  devices: eachItem(device),
  env_file: eachItem((item, origin) => withPath(orField(item, "path"), "path", origin)),
  secrets: eachItem((item) => mounted(item, "/run/secrets")),
  configs: eachItem((item) => mounted(item, "/")),
  depends_on: (node) =>
    tableAt(
      node,
      [...entriesOf(pairs(node))].map(([name, one]) => [
        name,
        one.value === null ? orField({ ...one, value: "service_started" }, "condition") : one,
      ]),
    ),
  healthcheck: (node) => {
    const test = child(node, "test");
    if (typeof test?.value !== "string") return node;
    return withFields(node, { test: { ...test, value: [{ place: test.place, value: "CMD-SHELL" }, test] } });
  },
  build: (short, origin) => {
    const node = orField(short, "context");
    const args = child(node, "args");
    const long = withFields(node, { args: args && pairs(args) });
    return isRemote(textAt(long, "context") ?? "") ? long : withPath(long, "context", origin);
  },
  extends: (node, origin) => withPath(orField(node, "service"), "file", origin),
};

export const longService = (service: Node, origin: Origin): Node =>
  tableAt(
    service,
    [...entriesOf(service)].map(([key, node]) => {
      const form = Object.hasOwn(forms, key) && node.value !== null && node.tag !== "!reset" ? forms[key] : undefined;
      return [key, form?.(node, origin) ?? node];
    }),
  );

/** For an entry of the `secrets` or `configs` at the top. */
export const longSource = (node: Node, origin: Origin): Node => withPath(node, "file", origin);

/** Splits a text as a shell would, but expands nothing. */
function words(node: Node, { warn }: Origin): Node {
  if (Array.isArray(node.value)) return node;
  const text = scalarText(node) ?? "";
  const { place } = node;
  const found: Node[] = [];
  const word = /\s*((?:[^\s'"\\;&|<>]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+)/sy;
  let end = 0;
  for (let match = word.exec(text); match !== null; match = word.exec(text)) {
    const offsets = listKeptOffsets(text, word.lastIndex - (match[1]?.length ?? 0), word.lastIndex);
    const value = offsets.map((offset) => text[offset]).join("");
    found.push({ place, value, uses: carryUses(node.uses ?? [], value, offsets) });
    end = word.lastIndex;
  }
  const [next] = text.slice(end).trim();
  if (next !== undefined && /['"\\]/.test(next))
    throw new ComposeFault(place, `a quote of ${place.key} does not end`, "close it");
  if (next !== undefined)
    warn(new ComposeFault(place, `${place.key} ends at its ${next}, as in Compose, which runs no shell`, 'write sh -c "…"'));
  return { ...node, value: found };
}

/** The places of a word's characters, without its quotes and the backslashes that escape. */
function listKeptOffsets(text: string, start: number, end: number): readonly number[] {
  const offsets: number[] = [];
  let quote: string | undefined;
  for (let at = start; at < end; at++) {
    const char = text[at];
    if (char === "\\" && quote !== "'") offsets.push(++at);
    else if (char === quote) quote = undefined;
    else if (quote === undefined && (char === "'" || char === '"')) quote = char;
    else offsets.push(at);
  }
  return offsets;
}

const portsMax = 65_535;

function ports(node: Node): readonly Node[] {
  if (isTable(node)) return [withFields(node, { protocol: textAt(node, "protocol") ?? "tcp" })];
  const form = /^(?:(?:(?:\[(.+)\]|(.*)):)?(?:(\d+)(?:-(\d+))?)?:)?(\d+)(?:-(\d+))?(?:\/(\w+))?$/;
  const [, ipv6, ip = ipv6, from, to = from, first, last = first, protocol = "tcp"] = form.exec(scalarText(node) ?? "") ?? [];
  const count = Number(last) - Number(first) + 1;
  const isPaired = from === undefined || Number(to) - Number(from) + 1 === count;
  if (!(count >= 1 && count <= portsMax) || (!isPaired && count > 1))
    throw new ComposeFault(
      node.place,
      `an entry of ${node.place.key} is no port`,
      'write "8080:80", "53:53/udp" or "9000-9009:9000-9009"',
    );
  return Array.from({ length: count }, (_, at) => {
    const published = from && (isPaired ? String(Number(from) + at) : `${from}-${to}`);
    const fields = { host_ip: ip || undefined, target: Number(first) + at, published, protocol: protocol.toLowerCase() };
    return tableAt(node, Object.entries(fields));
  });
}

/** These are about Docker Desktop, or hold here anyway. */
const plainOptions = new Set(["ro", "rw", "cached", "delegated", "consistent", "nocopy"]);

function volume(short: Node, origin: Origin): Node {
  const node = isTable(short) ? short : longVolume(short);
  const source = textAt(node, "source") ?? "";
  const target = textAt(node, "target");
  if (!target) throw new ComposeFault(node.place, `an entry of ${node.place.key} has no target`, "write SOURCE:TARGET");
  const cleaned = withFields(node, { target: posix.normalize(target).replace(/(?<=.)\/$/, "") });
  if (textAt(node, "type") !== "bind") return cleaned;
  return withFields(cleaned, { source: absolutePath(source, origin), [ownPathMark]: !source.startsWith("/") });
}

function longVolume(node: Node): Node {
  const [, source, target, written] =
    /^(?:((?:[A-Za-z]:(?=[\\/].*:\/))?[^:]+):)?([^:]+)(?::([^:]+))?$/.exec(scalarText(node) ?? "") ?? [];
  if (target === undefined)
    throw new ComposeFault(
      node.place,
      `an entry of ${node.place.key} is no SOURCE:TARGET`,
      "correct it, or set the variable in it",
    );
  const options = written?.split(",") ?? [];
  const other = options.find((option) => !plainOptions.has(option));
  const bind = other && withFields({ ...node, value: null }, { [/^z$/i.test(other) ? "selinux" : "propagation"]: other });
  const type = /^(?:[./~]|[A-Za-z]:)/.test(source ?? "") ? "bind" : "volume";
  const isReadOnly = options.includes("ro") || (options.includes("rw") ? false : undefined);
  return tableAt(node, Object.entries({ type, source, target, read_only: isReadOnly, bind }));
}

function device(node: Node): Node {
  if (isTable(node)) return node;
  const text = scalarText(node) ?? "";
  const parts = isCdiName(text) ? [text] : text.split(":");
  const permissions = parts.length > 1 && /^[rwm]+$/.test(parts.at(-1) ?? "") ? parts.pop() : "rwm";
  return tableAt(node, Object.entries({ source: parts[0], target: parts[1] ?? parts[0], permissions }));
}

function mounted(short: Node, folder: string): Node {
  const node = orField(short, "source");
  return withFields(node, { target: posix.resolve(folder, textAt(node, "target") ?? textAt(node, "source") ?? "") });
}
