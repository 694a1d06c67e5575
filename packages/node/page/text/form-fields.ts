/** What a field of a file's form is, and the fields that workloads, services and jobs share. `file-form.ts` applies the answers. */
import { formatCommand, formatValue, formatVariables, parseCommand, parseNumber, parseVariables } from "./form-values.ts";
import type { Path } from "./toml-place.ts";
import { setAt, tablesAt, valueAt, type Table } from "./toml-tree.ts";

export interface FormField {
  readonly label: string;
  /** The path of the field's key, from the top of the file. Faults at or below that key are shown at this field. */
  readonly path: Path;
  /** The text that the field begins with. A box that is ticked has "on". */
  readonly value: string;
  /** `program`: an artifact, an image, or a file of this computer. */
  readonly type?: "text" | "lines" | "check" | "program";
  readonly options?: readonly string[];
  readonly placeholder?: string;
  readonly hint?: string;
  /** Changes `edited`, a copy of the file's tree, for an answer other than `value`. */
  readonly write: (edited: Table, answer: string) => void;
  /** Without this function the field is always shown. The answer of a hidden field is not written. */
  readonly isShown?: (edited: Table) => boolean;
}

export interface FieldGroup {
  readonly title: string;
  readonly fields: readonly FormField[];
}

/** What differs from a plain text field. `parse` turns an answer that is not blank into the key's value. */
type FieldOptions = Partial<Omit<FormField, "label" | "path">> & { readonly parse?: (answer: string) => unknown };

export type FieldMaker = (label: string, keys: Path, options?: FieldOptions) => FormField;

/**
 * Returns a function that makes fields for the keys of the table at `base`. Unless its options say otherwise, a field shows its key's value,
 * writes the answer as a text, and removes the key for a blank answer.
 */
export function fieldMaker(tree: Table, base: Path): FieldMaker {
  return (label, keys, { parse = (answer: string) => answer, ...overrides } = {}) => {
    const path = [...base, ...keys];
    const value = overrides.value ?? formatValue(valueAt(tree, path));
    const write = (edited: Table, answer: string): void => setAt(edited, path, answer.trim() === "" ? undefined : parse(answer));
    // An input of one line would drop the line breaks.
    const hasLineBreaks = /[\n\r]/.test(value);
    return { label, path, value, write, ...(hasLineBreaks && { type: "lines" }), ...overrides };
  };
}

interface Checkbox {
  readonly isTicked: boolean;
  /** The key's value after the box was ticked. */
  readonly whenTicked: unknown;
  /** The key's value after the box was cleared. Without one the key is removed. */
  readonly whenCleared?: unknown;
}

export const checkField = (label: string, path: Path, { isTicked, whenTicked, whenCleared }: Checkbox): FormField => ({
  label,
  path,
  type: "check",
  value: isTicked ? "on" : "",
  write: (edited, answer) => setAt(edited, path, answer === "" ? whenCleared : structuredClone(whenTicked)),
});

export type CommonFields = Readonly<
  Record<"image" | "artifact" | "command" | "cpu" | "memory" | "port" | "listens" | "health" | "variables", FormField>
>;

/** The fields of the workload, service or job at `base`, from which each form picks. `isVm` changes only the defaults in the placeholders. */
export function commonFields(tree: Table, base: Path, isVm = false): CommonFields {
  const field = fieldMaker(tree, base);
  const portsPath = [...base, "ports"];
  return {
    image: field("Image", ["image"], { type: "program", placeholder: "docker.io/library/nginx:1.27" }),
    artifact: field("Program", ["artifact"], { type: "program", hint: "A jar, a binary or an archive." }),
    command: field("Command", ["command"], {
      value: formatCommand(valueAt(tree, [...base, "command"])),
      parse: parseCommand,
      hint: "Empty: that of the image, or the program itself.",
    }),
    cpu: field("CPU cores", ["cpu"], { parse: parseNumber, placeholder: isVm ? "1" : "0.5" }),
    memory: field("Memory", ["memory"], { placeholder: isVm ? "512MiB" : "256MiB" }),
    port: field("Port inside", ["ports", 0, "to"], { parse: parseNumber, hint: "The one that it listens on." }),
    // Clearing this box removes all ports, however many the file has.
    listens: checkField("It listens on the port in $PORT", portsPath, {
      isTicked: valueAt(tree, portsPath) !== undefined,
      whenTicked: [{ name: "http" }],
    }),
    health: field("Health check path", ["health", "path"], { hint: "Such as /healthz." }),
    variables: field("Variables", ["environment"], {
      type: "lines",
      value: formatVariables(valueAt(tree, [...base, "environment"])),
      parse: parseVariables,
      hint: "NAME=value on each line. For a password: NAME=${secrets:path}",
    }),
  };
}

/** The size and the path of the first volume of the workload or service at `base`. Further volumes have no fields. */
export function volumeFields(tree: Table, base: Path): readonly FormField[] {
  const listPath = [...base, "volumes"];
  const volumePath = [...listPath, 0];
  const defaultsIn = (file: Table): Table => {
    const isContainer = valueAt(file, [...base, "kind"]) === "container" || valueAt(file, [...base, "image"]) !== undefined;
    return { name: "data", path: isContainer ? "/data" : "data" };
  };
  const field = fieldMaker(tree, volumePath);
  const size = field("Volume size", ["size"], {
    hint: "Such as 1GiB. Empty: no volume.",
    write: (edited, answer) => writeVolumeSize(edited, volumePath, answer, defaultsIn(edited)),
  });
  // The path is hidden while there is no volume, and once the first volume was removed: the second would move up and get the path.
  const volumesNeeded = Math.max(1, tablesAt(tree, listPath).length);
  const path = field("Volume path", ["path"], {
    placeholder: formatValue(defaultsIn(tree)["path"]),
    isShown: (edited) => tablesAt(edited, listPath).length >= volumesNeeded,
  });
  return [size, path, ...backupFields(tree, base)];
}

/** The `[backup]` of the workload or service at `base`, while it has a volume. A service's keys are laid over those of its blueprint. */
function backupFields(tree: Table, base: Path): readonly FormField[] {
  const ownField = fieldMaker(tree, [...base, "backup"]);
  const inherited = (key: string): string => (base.length === 0 ? "" : formatValue(valueAt(tree, ["backup", key])));
  const field = (label: string, key: string, options: FieldOptions): FormField =>
    ownField(label, [key], { ...options, ...(inherited(key) !== "" && { placeholder: inherited(key) }) });
  const hasVolume = (edited: Table): boolean => tablesAt(edited, [...base, "volumes"]).length > 0;
  const hasRepository = (start: string) => (edited: Table) => {
    const repository = formatValue(valueAt(edited, [...base, "backup", "repository"])) || inherited("repository");
    return hasVolume(edited) && repository !== "" && repository.startsWith(start);
  };
  const secret = (label: string, key: string, start: string): FormField =>
    field(label, key, { placeholder: `\${secrets:backup/${key.replace("_", "-")}}`, isShown: hasRepository(start) });
  return [
    field("Backup repository", "repository", {
      hint: "/FOLDER, s3:https://HOST/BUCKET or sftp:USER@HOST:PATH. Empty: the cluster's, if it has one.",
      isShown: hasVolume,
    }),
    { ...secret("Backup password", "password", ""), hint: "A secret. Keep a copy of it outside the cluster." },
    secret("S3 access key", "access_key", "s3:"),
    secret("S3 secret key", "secret_key", "s3:"),
    secret("SSH key", "ssh_key", "sftp:"),
    field("SSH host key", "host_key", { placeholder: "ssh-ed25519 AAAA…", isShown: hasRepository("sftp:") }),
    field("Backup schedule", "schedule", { hint: "Such as @hourly or 30 2 * * *. Empty: the cluster's.", isShown: hasVolume }),
  ];
}

/** The size of a machine's root disk, which is its volume with the path "/". A new root disk is added after the other volumes. */
export function rootDiskField(tree: Table): FormField {
  const volumes = tablesAt(tree, ["volumes"]);
  const rootIndex = volumes.findIndex(({ path }) => path === "/");
  const volumePath = ["volumes", rootIndex < 0 ? volumes.length : rootIndex];
  const field = fieldMaker(tree, volumePath);
  return field("Root disk size", ["size"], {
    hint: "Empty: 10 GiB.",
    write: (edited, answer) => writeVolumeSize(edited, volumePath, answer, { name: "root", path: "/" }),
  });
}

/** An empty size removes the whole volume. Otherwise the volume keeps its other keys, and takes those that it lacks from `defaults`. */
function writeVolumeSize(edited: Table, volumePath: Path, size: string, defaults: Table): void {
  const volume = size === "" ? undefined : { ...defaults, ...(valueAt(edited, volumePath) as Table), size };
  setAt(edited, volumePath, volume);
}
