/**
 * The forms over a workload file or a blueprint: which fields a file gets, and how the answers change the file.
 *
 * 1. {@link formOf} chooses the fields once, from the TOML tree that the form begins with.
 * 2. After each input, {@link withAnswers} writes the answers that differ into a fresh copy of that tree. A field writes only its own keys,
 *    so whatever no field shows stays as it is.
 *
 * Answers are written in the order of the fields, and a later field sees what the earlier ones have written. Nothing is validated here:
 * the member checks the resulting file. `form-fields.ts` has the shared fields, and `blueprint-form.ts` those of services and jobs.
 */
import { blueprintGroups } from "./blueprint-form.ts";
import {
  checkField,
  commonFields,
  fieldMaker,
  rootDiskField,
  volumeFields,
  type CommonFields,
  type FieldGroup,
  type FormField,
} from "./form-fields.ts";
import { parseNumber } from "./form-values.ts";
import { tablesAt, type Table } from "./toml-tree.ts";

/** A file without `kind` that has one of these keys describes a virtual machine. */
const machineKeys = ["engine", "machine", "kernel", "cdrom", "firmware", "cloud_init", "display", "network"];

/**
 * The fields of a file, in groups. A file that is neither a workload's nor a blueprint has none. Only a new file is asked for its name, in
 * a first group without a title.
 */
export function formOf(tree: Table, isNew: boolean): readonly FieldGroup[] {
  const groups = chooseGroups(tree, isNew);
  if (!isNew || groups.length === 0) return groups;
  return [{ title: "", fields: [nameField(tree)] }, ...groups];
}

/**
 * Returns a copy of `tree` with the answers, which are listed by {@link fieldName}. Pass the tree that the form began with, never an earlier
 * result: then a field that is emptied and typed again loses none of the keys beside it.
 */
export function withAnswers(tree: Table, fields: readonly FormField[], answers: Readonly<Record<string, string>>): Table {
  const edited = structuredClone(tree);
  for (const field of fields) {
    // A browser gives no answer for a box that is not ticked. Any other field without an answer counts as unchanged.
    const answerIfMissing = field.type === "check" ? "" : field.value;
    const answer = answers[fieldName(field)] ?? answerIfMissing;
    const isUnchanged = withLineFeeds(answer) === withLineFeeds(field.value);
    if (isUnchanged) continue;
    const isHidden = field.isShown?.(edited) === false;
    if (isHidden) continue;
    field.write(edited, field.type === "lines" ? answer : answer.trim());
  }
  return edited;
}

/** Adds a blank service at the end. A service that had the application's name for lack of its own now gets that name written down. */
export function withNewService(tree: Table): Table {
  const namedServices = tablesAt(tree, ["services"]).map((service) => ({ name: tree["name"], ...service }));
  return { ...tree, services: [...namedServices, {}] };
}

/** The name of the field's control, and the key of its answer: "services.0.image". */
export const fieldName = ({ path }: FormField): string => path.join(".");

/** A textarea turns every line ending into a line feed, which must not count as a change. */
const withLineFeeds = (text: string): string => text.replaceAll(/\r\n?/g, "\n");

function chooseGroups(tree: Table, isNew: boolean): readonly FieldGroup[] {
  if ("services" in tree) return blueprintGroups(tree, isNew);
  const isWorkload = !("id" in tree) && ["name", "command", "artifact", "image"].some((key) => key in tree);
  return isWorkload ? workloadGroups(tree) : [];
}

/** Unlike other keys, the name stays in the file as an empty text when its field is emptied. */
function nameField(tree: Table): FormField {
  const field = fieldMaker(tree, []);
  return field("Name", ["name"], {
    hint: "Lower-case letters, digits and hyphens.",
    write(edited, answer) {
      edited["name"] = answer;
    },
  });
}

/** A `kind` in the file wins over what its other keys suggest. An unknown kind gets the form of a container. */
function workloadGroups(tree: Table): readonly FieldGroup[] {
  const kind = tree["kind"] ?? inferKind(tree);
  const common = commonFields(tree, [], kind === "vm");
  if (kind === "vm") return machineGroups(tree, common);
  const isProcess = kind === "process";
  return [
    { title: "What runs", fields: [isProcess ? common.artifact : common.image, common.command, common.variables] },
    { title: "Size", fields: [...sizeFields(tree, common), ...volumeFields(tree, [])] },
    { title: "Network", fields: [isProcess ? common.listens : common.port, common.health] },
  ];
}

/** Follows core's `workloads/file/dependent-defaults.ts`, which the page may not import. Core knows more keys of machines, such as `tpm`. */
function inferKind(tree: Table): "vm" | "container" | "process" {
  if (machineKeys.some((key) => key in tree)) return "vm";
  if ("image" in tree || "build" in tree) return "container";
  return "process";
}

function machineGroups(tree: Table, common: CommonFields): readonly FieldGroup[] {
  const field = fieldMaker(tree, []);
  const disk = { ...common.image, label: "Disk image", placeholder: "", hint: "A qcow2 or raw file, such as a cloud image." };
  const cdrom = field("Installation CD", ["cdrom"], { type: "program", hint: "An ISO file. It boots if the disk does not." });
  const userData = field("cloud-init user data", ["cloud_init", "user_data"], { type: "lines", placeholder: "#cloud-config" });
  // A machine with a CD has a screen unless the file says otherwise. So clearing the box writes `false`, and does not just remove the key.
  const display = tree["display"] ?? "cdrom" in tree;
  const screen = checkField("It has a screen", ["display"], { isTicked: display === true, whenTicked: true, whenCleared: false });
  const network = field("Network", ["network", "name"], { hint: "Empty: a private one, behind its node." });
  return [
    { title: "What runs", fields: [disk, cdrom, userData, screen] },
    { title: "Size", fields: [...sizeFields(tree, common), rootDiskField(tree)] },
    { title: "Network", fields: [network, common.port] },
  ];
}

/** A daemon has one instance on each of its nodes, and so no field for their number. */
function sizeFields(tree: Table, { cpu, memory }: CommonFields): readonly FormField[] {
  if (tree["type"] === "daemon") return [cpu, memory];
  const field = fieldMaker(tree, []);
  return [field("Instances", ["replicas"], { parse: parseNumber, placeholder: "1" }), cpu, memory];
}
