/**
 * Decides whether a spec that fits its Schema can also run: these are the rules that span fields. The reader of workload files checks them,
 * and the leader checks them again, whatever client sent the spec.
 *
 * A spec that is too large gets only that fault. Any other spec gets all its faults, in this order: those of the whole spec (its type,
 * `when_cut_off`, backups, volumes, the bridged NIC), then those of the template, as `templateRules` lists them.
 *
 * In this file a machine is a virtual machine.
 */
import { parseSecretReference } from "../../config/references.ts";
import { backupFaults } from "./backup-rules.ts";
import { checkFaults, listChecks } from "./checks.ts";
import { listCommandsWithSecrets } from "./commands.ts";
import { containerFaults } from "./container-rules.ts";
import { deviceFaults } from "./device-rules.ts";
import { fixedPortKey, fixedPortKeys, portsOverlap } from "./fixed-ports.ts";
import { isSingleton } from "./lease.ts";
import { portKey } from "./needs.ts";
import { furtherNicFaults, macFaults, networkFaults } from "./network.ts";
import { isFileName, pathFaults } from "./path-rules.ts";
import { peerFaults } from "./peers.ts";
import { privateNetworkFaults } from "./private-network.ts";
import { requiredCapabilities } from "./required-capabilities.ts";
import { cronFault, isTimeZone } from "./schedule.ts";
import { specBytesMax, type Template, type WorkloadSpec } from "./spec.ts";
import { volumeFaults } from "./volume-rules.ts";
import { limitFaults } from "./limits.ts";
import type { SpecFault } from "./fault.ts";
import { failoverFaults } from "./failover.ts";

type Faults = Iterable<SpecFault>;

/** A need is a capability that a node must have. A bid names those that its node lacks, of a whole batch, and must fit into one frame. */
const needsMax = 200;
/** All secrets that members can give are one need. */
const secretsMax = 1_000;
const needBytesMax = 1_100;

/** The paths of their faults start at the template. */
const templateRules: readonly ((template: Template) => Faults)[] = [
  kindFaults,
  initFaults,
  unpackFaults,
  machineFaults,
  deviceFaults,
  containerFaults,
  limitFaults,
  usesFaults,
  portFaults,
  rangeFaults,
  pathFaults,
  textFaults,
  checkFaults,
  timeFaults,
  needFaults,
];

export const jsonBytes = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));

export function specFaults(spec: WorkloadSpec): readonly SpecFault[] {
  if (jsonBytes(spec) > specBytesMax)
    return [fault([], `the spec has more than ${specBytesMax / 1024} KiB`, "move large files into an artifact")];
  const templateFaults = templateRules.flatMap((rule) => [...rule(spec.template)]);
  return [
    ...typeFaults(spec),
    ...scheduleFaults(spec),
    ...cutOffFaults(spec),
    ...failoverFaults(spec),
    ...backupFaults(spec),
    ...volumeFaults(spec),
    ...networkFaults(spec),
    ...macFaults(spec),
    ...furtherNicFaults(spec),
    ...privateNetworkFaults(spec),
    ...peerFaults(spec),
    ...templateFaults.map(({ path, message, hint }) => fault(["template", ...path], message, hint)),
  ];
}

const fault = (path: SpecFault["path"], message: string, hint: string): SpecFault => ({ path, message, hint });

// Rules of the whole spec

function* typeFaults({ type, template, onSecretChange, onDrain, rootDisk }: WorkloadSpec): Faults {
  if (rootDisk === "temporary" && template.volumes.some(({ path }) => path === "/"))
    yield fault(["rootDisk"], 'a volume at "/" is a root disk that is kept', "leave out root_disk, or that volume");
  const canMigrate = type === "service" && template.vm?.engine === "qemu" && template.stay !== true;
  if (onDrain === "migrate" && !canMigrate)
    yield fault(["onDrain"], "only a service under QEMU, without stay, can migrate", "leave on_drain out");
  const isSignalled = onSecretChange?.startsWith("SIG") === true;
  if (template.kind === "vm" && isSignalled)
    yield fault(["onSecretChange"], "a machine cannot be signalled", 'write "restart" or "none"');
  if (type === "job" && template.restart.when === "always")
    yield fault(["template", "restart", "when"], "a job that always restarts never ends", 'write "on-failure" or "never"');
  if (type !== "job" && template.timeoutMs !== undefined) {
    const hint = 'write type = "job"; the timeout of a check belongs in [health]';
    yield fault(["template", "timeoutMs"], `a ${type} has no time limit`, hint);
  }
}

function* scheduleFaults({ type, schedule }: WorkloadSpec): Faults {
  if (schedule === undefined) return;
  if (type !== "job") yield fault(["schedule"], `a ${type} has no schedule`, 'write type = "job"');
  if (!isTimeZone(schedule.timeZone))
    yield fault(["schedule", "timeZone"], "the time zone is not known", 'write an IANA name, such as "Europe/Berlin"');
  const wrongCron = cronFault(schedule.cron);
  if (wrongCron !== undefined) yield { path: ["schedule"], ...wrongCron };
}

/** `when_cut_off`, with either value, is only for a singleton that does not stay. */
function* cutOffFaults(spec: WorkloadSpec): Faults {
  if (spec.template.whenCutOff === undefined) return;
  const path = ["template", "whenCutOff"];
  if (spec.template.stay === true) yield fault(path, "a workload that stays always runs on", "leave when_cut_off out");
  // A job with a schedule, or one that runs before a release, counts as a singleton too, unless it has a volume of its own.
  else if (!isSingleton(spec))
    yield fault(path, "only a singleton can stop when it is cut off", "write singleton = true, or leave when_cut_off out");
}

// Rules of the template

/** What each kind needs in order to start, and what only other kinds have. */
function* kindFaults(template: Template): Faults {
  const { kind, command, user, vm } = template;
  yield* kind === "process" ? processFaults(template) : containerOrMachineFaults(template);
  if (command[0] === "") yield fault(["command"], "the command's first word is empty", "name a program");
  if (kind !== "vm" && vm !== undefined) yield fault(["vm"], `a ${kind} has no settings of a machine`, 'write kind = "vm"');
  if (kind === "vm" && user !== undefined) yield fault(["user"], "a vm has no user", "add users in its cloud-init data");
  if (kind === "vm" && vm === undefined) yield fault(["vm"], "a vm needs an engine", "name qemu or firecracker");
  yield* registryFaults(template);
  yield* fileNameFaults(template);
}

function* processFaults({ command, artifact, image, mounts }: Template): Faults {
  if (command.length === 0 && artifact === undefined)
    yield fault(["command"], "a process needs a command or an artifact", 'for example: command = ["sleep", "60"]');
  if (image !== undefined) yield fault(["image"], "a process has no image", 'write kind = "container" or "vm"');
  if (mounts.length > 0) yield fault(["mounts"], "a process sees the node's folders without mounts", "leave them out");
}

function* containerOrMachineFaults({ kind, artifact, image, vm, volumes }: Template): Faults {
  // A machine needs no image if it boots from an initrd or a CD. One that was installed from a CD has only its root volume.
  const bootsWithoutImage =
    vm !== undefined && (vm.initrd !== undefined || vm.cdrom !== undefined || volumes.some(({ path }) => path === "/"));
  if (image === undefined && !bootsWithoutImage)
    yield fault(["image"], `a ${kind} needs an image`, 'for example: image = "./FILE"');
  if (artifact !== undefined) yield fault(["artifact"], "only a process has an artifact", "put the file into the image");
}

const pinnedReference = /^[A-Za-z0-9[][\w.:[\]/-]*@sha256:[0-9a-f]{64}$/;

/** An image with a `reference` comes from a registry. Any other is an uploaded artifact. */
function* registryFaults({ kind, image }: Template): Faults {
  if (image === undefined || !("reference" in image)) return;
  if (kind === "vm") yield fault(["image"], "a vm's image cannot come from a registry", "upload it as an artifact");
  else if (!pinnedReference.test(image.reference))
    yield fault(["image"], "the image is not pinned to a digest", "write HOST/REPOSITORY@sha256:DIGEST");
}

/** An artifact's `name` becomes the name of a file on the node, so it must not lead into another folder. */
function* fileNameFaults({ artifact, image, vm }: Template): Faults {
  const files = [
    { path: ["artifact"], file: artifact },
    { path: ["image"], file: image },
    { path: ["vm", "kernel"], file: vm?.kernel },
    { path: ["vm", "initrd"], file: vm?.initrd },
    { path: ["vm", "cdrom"], file: vm?.cdrom },
  ];
  for (const { path, file } of files) {
    if (file !== undefined && "name" in file && !isFileName(file.name))
      yield fault(path, `the ${path.at(-1)}'s name is no file name`, "rename it");
  }
}

function* initFaults({ kind, command, init }: Template): Faults {
  if (init === undefined) return;
  if (init.command.length === 0 || init.command[0] === "")
    yield fault(["init", "command"], "init needs a command", "name a program");
  if (init.creates === "") yield fault(["init", "creates"], "the path is empty", "name a file that init makes, or leave it out");
  if (kind !== "process" && command.length === 0)
    yield fault(["init"], `a ${kind} with init needs a command`, "write what the image would run as command");
  yield* nulFaults(["init"], [...init.command, init.creates].join(""));
}

function* unpackFaults({ unpack, artifact, command }: Template): Faults {
  if (unpack === undefined) return;
  if (artifact === undefined) yield fault(["unpack"], "there is no artifact to unpack", "leave unpack out");
  else if (command.length === 0)
    yield fault(["unpack"], "no command says what in it to run", 'for example: command = ["bin/start"]');
}

function* machineFaults({ vm, mounts, ports, resources }: Template): Faults {
  if (vm === undefined) return;
  const needsKernel = findWhatNeedsKernel(vm);
  if (vm.kernel === undefined && needsKernel !== undefined)
    yield fault(["vm", "kernel"], `${needsKernel} needs a kernel`, 'for example: kernel = "./vmlinux"');
  if (vm.engine !== "firecracker") return;
  if (mounts.length > 0) yield fault(["mounts"], "firecracker cannot share folders", 'write engine = "qemu"');
  if (ports.some(({ protocol }) => protocol === "udp"))
    yield fault(["ports"], "firecracker cannot forward UDP", 'write engine = "qemu"');
  if (resources.cpuMillis > 32_000)
    yield fault(["resources", "cpuMillis"], "firecracker has at most 32 processors", 'write cpu = 32, or engine = "qemu"');
}

/** The first setting that keeps the machine from booting its image by itself, in words. */
function findWhatNeedsKernel(vm: NonNullable<Template["vm"]>): string | undefined {
  if (vm.engine === "firecracker") return "firecracker";
  if (vm.machine === "microvm") return "microvm";
  if (vm.initrd !== undefined) return "an initrd";
  if (vm.kernelArgs !== undefined) return "a kernel command line";
  return undefined;
}

const hostAlias = /^(?!localhost$|__proto__$)\w[\w.-]{0,252}$/i;

/** `host_aliases` and `wait_for` may name only services of `uses`. But a container may wait for one from which networks keep it apart. */
function* usesFaults({ waitFor = [], hostAliases = {}, uses = [], container }: Template): Faults {
  for (const [alias, service] of Object.entries(hostAliases)) {
    const path = ["hostAliases", alias];
    if (!hostAlias.test(alias)) yield fault(path, "this cannot be a further name of a host", "write letters, digits and _ . -");
    else if (!uses.includes(service))
      yield fault(path, `${alias} stands for ${service}, which it does not use`, `add ${service} to uses`);
  }
  if ((container?.networks ?? container?.peerGroup) !== undefined) return;
  for (const service of waitFor) {
    if (!uses.includes(service))
      yield fault(["waitFor"], `it waits for ${service}, which it does not use`, `add ${service} to uses`);
  }
}

/** Of two ports that clash, the later one gets the fault. */
function* portFaults({ kind, ports, peers }: Template): Faults {
  // `portKey` is "NUMBER/udp" or "NUMBER/tcp", and http and https count as tcp. So one number may be taken once for each of the two.
  const hostPorts = ports.map(fixedPortKey);
  const servicePorts = ports.map(({ service, protocol }) => (service === undefined ? undefined : portKey(service, protocol)));
  const names = ports.map(({ name }) => name);
  for (const [index, port] of ports.entries()) {
    const pathOf = (field: string): SpecFault["path"] => ["ports", index, field];
    if (repeatsEarlier(servicePorts, index))
      yield fault(pathOf("service"), `two ports have service = ${port.service}`, "give each its own number");
    // Tenants are kept from other nodes' private ports by the range of the free ports, so a private port must lie in it.
    if (port.private === true && port.host !== undefined) {
      const hint = `write service = ${port.host}${peers === undefined ? "" : "; [peers] then needs the private network"}`;
      yield fault(pathOf("host"), "a private port has no fixed number on its node", hint);
    }
    if (port.metrics !== undefined && port.protocol !== "http" && port.protocol !== "https")
      yield fault(pathOf("metrics"), "metrics are scraped over HTTP", 'write protocol = "http"');
    if (repeatsEarlier(names, index))
      yield fault(pathOf("name"), `two ports have the name ${port.name}`, "give each its own name");
    const hostPort = hostPorts[index];
    if (hostPort !== undefined && fixedPortKeys(ports.slice(0, index)).some((earlier) => portsOverlap(earlier, hostPort)))
      yield fault(pathOf("host"), `port ${hostPorts[index]} is asked for twice`, "leave host out, and the node picks one");
    if (kind === "process" && port.to !== undefined)
      yield fault(pathOf("to"), "a process listens on the node's port itself", `write host = ${port.to}, or listen on $PORT`);
  }
}

function* rangeFaults({ kind, ports }: Template): Faults {
  for (const [index, { host, to = host, through }] of ports.entries()) {
    const path = ["ports", index, "through"];
    if (through === undefined) continue;
    if (kind !== "container") yield fault(path, "only a container has a range of ports", "leave through out");
    else if (host === undefined || through <= host)
      yield fault(path, "a range begins at host, and ends above it", "for example: host = 10000 and through = 10100");
    else if (to !== host) yield fault(path, "the ports of a range keep their numbers in the container", "leave to out");
  }
}

const repeatsEarlier = (values: readonly (string | undefined)[], index: number): boolean =>
  values[index] !== undefined && values.indexOf(values[index]) < index;

/** A shell passes on only variables with such names. No shell stands in front of a container, so its names may also have `.` and `-`. */
const shellVariableName = /^(?!__proto__$)[A-Za-z_]\w{0,254}$/;
const containerVariableName = /^(?!__proto__$)[A-Za-z_][\w.-]{0,254}$/;

/** Texts that are handed to a program must be free of NUL, and texts that may hold secrets must have well-formed references. */
function* textFaults(template: Template): Faults {
  const { kind, command, environment, files, vm } = template;
  yield* nulFaults(["command"], command.join(""));
  for (const [section, check] of listChecks(template)) {
    yield* nulFaults([section, "command"], check.command?.join(""));
    for (const [name, value] of Object.entries(check.headers ?? {})) yield* secretFaults([section, "headers", name], value);
  }
  for (const [index, role] of (template.roles ?? []).entries())
    yield* nulFaults(["roles", index, "command"], role.command?.join(""));
  for (const { path, words } of listCommandsWithSecrets(template)) yield* secretFaults(path, words.join("\n"));
  yield* nulFaults(["vm", "kernelArgs"], vm?.kernelArgs);
  yield* secretFaults(["vm", "userData"], vm?.userData);
  yield* secretFaults(["vm", "tpmKey"], vm?.tpmKey);
  for (const [index, { content }] of files.entries()) yield* secretFaults(["files", index, "content"], content);
  const variableName = kind === "container" ? containerVariableName : shellVariableName;
  for (const [name, value] of Object.entries(environment)) {
    const path = ["environment", name];
    if (!variableName.test(name))
      yield fault(path, "this is no name of a variable", "write letters, digits and _, no digit first");
    yield* nulFaults(path, value);
    yield* secretFaults(path, value);
  }
}

function* nulFaults(path: SpecFault["path"], text = ""): Faults {
  if (text.includes("\0")) yield fault(path, "a program cannot be given a NUL character", "leave it out");
}

/** `$${` is a plain `${`. The pattern matches that escape first, so that the text behind it is not taken for a reference. */
const escapeOrSecret = /\$\$\{|\$\{secrets:([^{}]*)(\}?)/g;

/** A text gets at most one fault, however many of its references are malformed. */
function* secretFaults(path: SpecFault["path"], text = ""): Faults {
  for (const [, reference, closingBrace] of text.matchAll(escapeOrSecret)) {
    const isEscape = reference === undefined;
    if (isEscape || (closingBrace === "}" && parseSecretReference(reference) !== null)) continue;
    yield fault(path, "a reference to a secret is malformed", "for example: ${secrets:db/password}");
    return;
  }
}

function* timeFaults({ restart }: Template): Faults {
  if (restart.delayMs > restart.delayMaxMs)
    yield fault(["restart", "delayMaxMs"], "the longest delay is shorter than the first", "raise it");
}

/** Each distinct program, secret, fixed port, mount, device and volume driver is one need, and so are the kind and each newer key. */
function* needFaults(template: Template): Faults {
  const needs = requiredCapabilities(template, undefined);
  const secretCount = needs.filter((need) => need.startsWith("secret:")).length;
  if (needs.length - secretCount > needsMax)
    yield fault([], `there are too many ports, mounts and devices: at most ${needsMax} together`, "split the workload");
  if (secretCount > secretsMax)
    yield fault([], `there are too many secrets: at most ${secretsMax}`, "put several values into one secret");
  if (needs.some((need) => jsonBytes(need) > needBytesMax))
    yield fault([], "the path of a program, secret or mount is too long", "keep it within 1 KiB");
}
