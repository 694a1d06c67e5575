/**
 * The form of a blueprint: one group of fields for each service, and then one for each job. The keys that a service has when the form opens
 * decide which fields it gets.
 */
import { commonFields, fieldMaker, volumeFields, type FieldGroup, type FormField } from "./form-fields.ts";
import { formatValue, parseNumber } from "./form-values.ts";
import type { Path } from "./toml-place.ts";
import { isTable, setAt, tablesAt, valueAt, type Table } from "./toml-tree.ts";

/** The steps of a canary for which the blueprint names none, as in core's `delivery/blueprint/strategies.ts`. */
const defaultCanarySteps = [
  { percent: 5, observe: "5m" },
  { percent: 25, observe: "10m" },
  { percent: 50, observe: "10m" },
];
const defaultStepTime = "5m";
const versionCharsMax = 64;

export function blueprintGroups(tree: Table, isNew: boolean): readonly FieldGroup[] {
  const services = tablesAt(tree, ["services"]).map((service, index) => ({
    title: groupTitle("Service", service),
    fields: serviceFields(tree, ["services", index], service, isNew),
  }));
  const jobs = tablesAt(tree, ["jobs"]).map((job, index) => {
    const { image, artifact, command, variables } = commonFields(tree, ["jobs", index]);
    return { title: groupTitle("Job", job), fields: [...chooseProgramFields(job, image, artifact), command, variables] };
  });
  return [...services, ...jobs];
}

const groupTitle = (noun: string, entry: Table): string => `${noun} ${formatValue(entry["name"])}`.trim();

/** A blank service or job does not say yet what it runs. */
const isBlank = (entry: Table): boolean => !["image", "artifact", "command"].some((key) => key in entry);

/** A blank service or job may get an image or an artifact. One that has an artifact or only a command is offered no image. */
function chooseProgramFields(entry: Table, image: FormField, artifact: FormField): readonly FormField[] {
  if (isBlank(entry)) return [image, artifact];
  return "image" in entry ? [image] : [artifact];
}

function serviceFields(tree: Table, base: Path, service: Table, isNew: boolean): readonly FormField[] {
  const field = fieldMaker(tree, base);
  const common = commonFields(tree, base);
  const isOnlyService = tablesAt(tree, ["services"]).length === 1;
  const oldVersion = formatValue(service["version"] ?? tree["version"]);
  const fields: FormField[] = [];

  const asksForName = !isOnlyService && (isNew || isBlank(service));
  if (asksForName) fields.push(field("Service name", ["name"], { hint: "Unique in the application." }));

  // Where the file states a version, a new program would otherwise be released under the version of the old one.
  for (const program of chooseProgramFields(service, common.image, common.artifact))
    fields.push(oldVersion === "" ? program : alsoWritingVersion(program, base));
  fields.push(common.command, common.variables);
  // This field begins empty, and is written after the program's. So a typed version wins over the one from the program's name.
  fields.push(
    field("Version", ["version"], { value: "", placeholder: oldVersion, hint: "Empty: it follows the program's name." }),
  );

  const instances = field("Instances", ["instances"], {
    parse: parseNumber,
    placeholder: "1",
    ...(!isNew && { hint: "A number from Scale stays, unless you change this one." }),
  });
  fields.push(instances, common.cpu, common.memory, ...volumeFields(tree, base));
  if (!isOnlyService || "uses" in service) fields.push(usesField(tree, base, service));

  const [firstRoute] = tablesAt(service, ["routes"]);
  const isRoutedByPort = firstRoute !== undefined && "port" in firstRoute;
  if (!isRoutedByPort) fields.push(hostField(tree, base, firstRoute));
  // A route brings a port with it, so only a process without a route is asked whether it listens.
  if (!("image" in service) && firstRoute === undefined) fields.push(common.listens);
  if ("image" in service || isBlank(service)) fields.push(common.port);
  fields.push(common.health, ...releaseFields(tree, base));
  return fields;
}

/**
 * A change of the program also sets the service's own `version`, to what follows the last `/` or `:` of the answer: "shop:2" gives "2".
 * Emptying the program removes that key. A `version` at the top of the file is never changed.
 */
const alsoWritingVersion = (program: FormField, base: Path): FormField => ({
  ...program,
  write(edited, answer) {
    program.write(edited, answer);
    const version = answer.split(/[/:]/).at(-1)!.slice(0, versionCharsMax);
    setAt(edited, [...base, "version"], version);
  },
});

function usesField(tree: Table, base: Path, service: Table): FormField {
  const field = fieldMaker(tree, base);
  return field("Uses", ["uses"], {
    value: [service["uses"] ?? []].flat().map(formatValue).join(", "),
    parse: (answer) => answer.match(/[^\s,]+/g) ?? [],
    hint: "Other services. In a variable, ${services:NAME} is the address of one.",
  });
}

/** A new host name keeps the first route's other keys. An empty one removes that whole route. A route without a host shows as "*". */
function hostField(tree: Table, base: Path, firstRoute: Table | undefined): FormField {
  const field = fieldMaker(tree, base);
  return field("Public host name", ["routes", 0, "host"], {
    value: firstRoute === undefined ? "" : formatValue(firstRoute["host"]) || "*",
    hint: "* is any name. Empty: not public.",
    write: (edited, host) => setAt(edited, [...base, "routes", 0], host === "" ? undefined : { ...firstRoute, host }),
  });
}

/**
 * How the service at `base` is released. The fields show the keys of the file's `[deployment]` where the service has none, but always write
 * to the service's own table. The two fields for steps are shown, and written, only while the strategy is "canary".
 */
function releaseFields(tree: Table, base: Path): readonly FormField[] {
  const field = fieldMaker(tree, [...base, "deployment"]);
  const settingIn = (file: Table, key: string): unknown =>
    valueAt(file, [...base, "deployment", key]) ?? valueAt(file, ["deployment", key]);
  const stepsIn = (file: Table): Table[] => [settingIn(file, "steps") ?? defaultCanarySteps].flat().filter(isTable);
  const isCanary = (edited: Table): boolean => settingIn(edited, "strategy") === "canary";
  const oldSteps = stepsIn(tree);
  const stepsPath = [...base, "deployment", "steps"];
  return [
    field("Strategy", ["strategy"], {
      value: formatValue(settingIn(tree, "strategy")) || "immediate",
      options: ["immediate", "rolling", "canary", "blue-green", "ab"],
    }),
    field("Canary steps, in percent", ["steps"], {
      value: oldSteps.map(({ percent }) => formatValue(percent)).join(", "),
      isShown: isCanary,
      write: (edited, answer) => setAt(edited, stepsPath, withPercents(oldSteps, answer)),
    }),
    // No file has the key `steps.times`. A field is named by its path, and this field needs another name than the one above.
    field("Time of each step", ["steps", "times"], {
      value: oldSteps.map(({ observe }) => formatValue(observe) || defaultStepTime).join(", "),
      hint: "The last time holds for all further steps.",
      isShown: isCanary,
      // The steps come from the edited tree, because the field above may just have changed their number.
      write: (edited, answer) => setAt(edited, stepsPath, withTimes(stepsIn(edited), answer)),
    }),
  ];
}

/** One step for each number in the answer. A step keeps the other keys of the old step at its place, or else those of the last old step. */
function withPercents(oldSteps: readonly Table[], answer: string): Table[] {
  const percents = answer.match(/[^\s,%]+/g) ?? [];
  return percents.map((percent, index) => ({ ...(oldSteps[index] ?? oldSteps.at(-1)), percent: parseNumber(percent) }));
}

/** The last time in the answer holds for all further steps, and times without a step are ignored. An empty answer gives the default time. */
function withTimes(steps: readonly Table[], answer: string): Table[] {
  const times = answer.split(/\s*,\s*/).filter(Boolean);
  return steps.map((step, index) => ({ ...step, observe: times[index] ?? times.at(-1) ?? defaultStepTime }));
}
