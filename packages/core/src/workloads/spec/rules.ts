/** The rules of a spec that span fields. The leader checks them, whatever client sent the spec. */
import type { Fault } from "../../config/toml/file.ts";
import { parseSecretReference } from "../../config/references.ts";
import { backupFaults } from "./backup-rules.ts";
import { checkFaults, listChecks } from "./checks.ts";
import { containerFaults } from "./container-rules.ts";
import { deviceFaults } from "./device-rules.ts";
import { firmwarePath } from "./firmware.ts";
import { isSingleton, needsLease } from "./lease.ts";
import { requiredCapabilities, portKey } from "./needs.ts";
import { networkFaults } from "./network.ts";
import { cronFault, isTimeZone } from "./schedule.ts";
import { specBytesMax, type Template, type WorkloadSpec } from "./spec.ts";
import { volumeFaults } from "./volume-rules.ts";

/** Its `path` is of a field of the stored spec. */
export type SpecFault = Fault;
type Faults = Iterable<SpecFault>;

/** A node that loses its lease has 10 s to end its singletons. */
const singletonGraceMsMax = 8_000;
/** A need is a capability that a node must have. A bid names those that its node lacks, of a whole batch, and must fit into one frame. */
const needsMax = 200;
const needBytesMax = 1_100;

export const jsonBytes = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));

export function specFaults(spec: WorkloadSpec): readonly SpecFault[] {
  if (jsonBytes(spec) > specBytesMax)
    return [fault([], `the spec has more than ${specBytesMax / 1024} KiB`, "move large files into an artifact")];
  const rules = [
    kindFaults,
    initFaults,
    unpackFaults,
    machineFaults,
    deviceFaults,
    containerFaults,
    usesFaults,
    portFaults,
    pathFaults,
    textFaults,
    checkFaults,
    timeFaults,
    needFaults,
  ];
  const ofTemplate = rules.flatMap((rule) => [...rule(spec.template)]);
  return [
    ...typeFaults(spec),
    ...cutOffFaults(spec),
    ...backupFaults(spec),
    ...volumeFaults(spec),
    ...networkFaults(spec),
    ...ofTemplate.map(({ path, message, hint }) => fault(["template", ...path], message, hint)),
  ];
}

const fault = (path: SpecFault["path"], message: string, hint: string): SpecFault => ({ path, message, hint });

function* typeFaults({ type, schedule, template, onSecretChange, onDrain }: WorkloadSpec): Faults {
  if (onDrain === "migrate" && (template.vm?.engine !== "qemu" || type !== "service" || template.stay === true))
    yield fault(["onDrain"], "only a service under QEMU, without stay, can migrate", "leave on_drain out");
  if (template.kind === "vm" && onSecretChange?.startsWith("SIG") === true)
    yield fault(["onSecretChange"], "a machine cannot be signalled", 'write "restart" or "none"');
  if (type === "job" && template.restart.when === "always")
    yield fault(["template", "restart", "when"], "a job that always restarts never ends", 'write "on-failure" or "never"');
  if (type !== "job" && template.timeoutMs !== undefined)
    yield fault(
      ["template", "timeoutMs"],
      `a ${type} has no time limit`,
      'write type = "job"; the timeout of a check belongs in [health]',
    );
  if (schedule === undefined) return;
  if (type !== "job") yield fault(["schedule"], `a ${type} has no schedule`, 'write type = "job"');
  if (!isTimeZone(schedule.timeZone))
    yield fault(["schedule", "timeZone"], "the time zone is not known", 'write an IANA name, such as "Europe/Berlin"');
  const wrong = cronFault(schedule.cron);
  if (wrong !== undefined) yield { path: ["schedule"], ...wrong };
}

function* cutOffFaults(spec: WorkloadSpec): Faults {
  if (spec.template.whenCutOff === undefined) return;
  const path = ["template", "whenCutOff"];
  if (spec.template.stay === true) yield fault(path, "a workload that stays always runs on", "leave when_cut_off out");
  else if (!isSingleton(spec))
    yield fault(path, "only a singleton can stop when it is cut off", "write singleton = true, or leave when_cut_off out");
}

function* kindFaults({ kind, command, user, artifact, image, mounts, vm, volumes }: Template): Faults {
  if (kind === "process") {
    if (command.length === 0 && artifact === undefined)
      yield fault(["command"], "a process needs a command or an artifact", 'for example: command = ["sleep", "60"]');
    if (image !== undefined) yield fault(["image"], "a process has no image", 'write kind = "container" or "vm"');
    if (mounts.length > 0) yield fault(["mounts"], "a process sees the node's folders without mounts", "leave them out");
  } else {
    // A machine that was installed from a CD has only its root volume.
    const rootVolume = vm && volumes.find(({ path }) => path === "/");
    if ((image ?? vm?.initrd ?? vm?.cdrom ?? rootVolume) === undefined)
      yield fault(["image"], `a ${kind} needs an image`, 'for example: image = "./FILE"');
    if (artifact !== undefined) yield fault(["artifact"], "only a process has an artifact", "put the file into the image");
  }
  if (command[0] === "") yield fault(["command"], "the command's first word is empty", "name a program");
  if (kind !== "vm" && vm !== undefined) yield fault(["vm"], `a ${kind} has no settings of a machine`, 'write kind = "vm"');
  if (kind === "vm" && user !== undefined) yield fault(["user"], "a vm has no user", "add users in its cloud-init data");
  if (kind === "vm" && vm === undefined) yield fault(["vm"], "a vm needs an engine", "name qemu or firecracker");
  if (image !== undefined && "reference" in image) {
    if (kind === "vm") yield fault(["image"], "a vm's image cannot come from a registry", "upload it as an artifact");
    else if (!/^[A-Za-z0-9[][\w.:[\]/-]*@sha256:[0-9a-f]{64}$/.test(image.reference))
      yield fault(["image"], "the image is not pinned to a digest", "write HOST/REPOSITORY@sha256:DIGEST");
  }
  for (const [key, file] of Object.entries({ artifact, image, kernel: vm?.kernel, initrd: vm?.initrd, cdrom: vm?.cdrom })) {
    if (file !== undefined && "name" in file && !isPlainPart(file.name))
      yield fault(key === "artifact" || key === "image" ? [key] : ["vm", key], `the ${key}'s name is no file name`, "rename it");
  }
}

function* unpackFaults({ unpack, artifact, command }: Template): Faults {
  if (unpack === undefined) return;
  if (artifact === undefined) yield fault(["unpack"], "there is no artifact to unpack", "leave unpack out");
  else if (command.length === 0)
    yield fault(["unpack"], "no command says what in it to run", 'for example: command = ["bin/start"]');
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

function* usesFaults({ waitFor = [], hostAliases = {}, uses = [] }: Template): Faults {
  for (const [alias, name] of Object.entries(hostAliases)) {
    const path = ["hostAliases", alias];
    if (!/^(?!localhost$|__proto__$)\w[\w.-]{0,252}$/i.test(alias))
      yield fault(path, "this cannot be a further name of a host", "write letters, digits and _ . -");
    else if (!uses.includes(name)) yield fault(path, `${alias} stands for ${name}, which it does not use`, `add ${name} to uses`);
  }
  for (const name of waitFor.filter((each) => !uses.includes(each)))
    yield fault(["waitFor"], `it waits for ${name}, which it does not use`, `add ${name} to uses`);
}

function* machineFaults({ vm, mounts, ports, resources }: Template): Faults {
  if (vm === undefined) return;
  const isFirecracker = vm.engine === "firecracker";
  const needsKernel = {
    firecracker: isFirecracker,
    microvm: vm.machine === "microvm",
    "an initrd": vm.initrd !== undefined,
    "a kernel command line": vm.kernelArgs !== undefined,
  };
  const [cause] = Object.entries(needsKernel).find(([, applies]) => applies) ?? [];
  if (vm.kernel === undefined && cause !== undefined)
    yield fault(["vm", "kernel"], `${cause} needs a kernel`, 'for example: kernel = "./vmlinux"');
  if (isFirecracker && mounts.length > 0) yield fault(["mounts"], "firecracker cannot share folders", 'write engine = "qemu"');
  if (isFirecracker && ports.some(({ protocol }) => protocol === "udp"))
    yield fault(["ports"], "firecracker cannot forward UDP", 'write engine = "qemu"');
  if (isFirecracker && resources.cpuMillis > 32_000)
    yield fault(["resources", "cpuMillis"], "firecracker has at most 32 processors", 'write cpu = 32, or engine = "qemu"');
}

function* portFaults({ kind, ports }: Template): Faults {
  const fixed = ports.map(({ host, protocol }) => (host === undefined ? undefined : portKey(host, protocol)));
  const lasting = ports.map(({ service, protocol }) => (service === undefined ? undefined : portKey(service, protocol)));
  for (const [at, { name, to }] of ports.entries()) {
    if (lasting[at] !== undefined && lasting.indexOf(lasting[at]) < at)
      yield fault(["ports", at, "service"], `two ports have service = ${ports[at]?.service}`, "give each its own number");
    // Tenants are kept from other nodes' private ports by the range of the free ports, so a private port must lie in it.
    if (ports[at]?.private === true && fixed[at] !== undefined)
      yield fault(["ports", at, "host"], "a private port has no fixed number on its node", `write service = ${ports[at].host}`);
    if (ports.findIndex((port) => port.name === name) < at)
      yield fault(["ports", at, "name"], `two ports have the name ${name}`, "give each its own name");
    if (fixed[at] !== undefined && fixed.indexOf(fixed[at]) < at)
      yield fault(["ports", at, "host"], `port ${fixed[at]} is asked for twice`, "leave host out, and the node picks one");
    if (kind === "process" && to !== undefined)
      yield fault(["ports", at, "to"], "a process listens on the node's port itself", `write host = ${to}, or listen on $PORT`);
  }
}

const isPlainPart = (part: string): boolean => /^(?!\.\.?$)[^/\p{Cc}]+$/u.test(part);
const isRelative = (path: string): boolean => path.split("/").every(isPlainPart);
const isAbsolute = (path: string): boolean => path.startsWith("/") && isRelative(path.slice(1));

function* pathFaults({ kind, artifact, files, volumes, mounts, vm, container }: Template): Faults {
  const { assets = [], tmpfs = [] } = (kind === "container" && container) || {};
  const taken = artifact === undefined ? [] : [artifact.name];
  const [isSafe, hint] =
    kind === "process"
      ? [isRelative, 'write a path inside the working folder, without "..", such as "data/app"']
      : [isAbsolute, 'write an absolute path without "..", such as "/srv/app"'];
  for (const [list, items] of Object.entries({ files, volumes, mounts, assets, tmpfs })) {
    const field = list === "assets" || list === "tmpfs" ? ["container", list] : [list];
    for (const [at, { path }] of items.entries()) {
      const isVmVolume = kind === "vm" && list === "volumes";
      const isFirmwareState = path === firmwarePath && (vm?.firmware ?? vm?.tpm) !== undefined;
      // A plain disk, whose path is "", and the firmware's state are not mounted anywhere.
      if (isVmVolume && (path === "" || isFirmwareState)) continue;
      const isRootDisk = isVmVolume && path === "/";
      const nests = (other: string): boolean => path.startsWith(`${other}/`) || other.startsWith(`${path}/`);
      // Mount points may nest. A process's files and links cannot.
      const clash = taken.find((other) => other === path || ((kind === "process" || list === "files") && nests(other)));
      if (!isRootDisk && !isSafe(path))
        yield fault([...field, at, "path"], `a ${kind} cannot have the path ${JSON.stringify(path)}`, hint);
      else if (clash === undefined) taken.push(path);
      else yield fault([...field, at, "path"], `the path collides with ${JSON.stringify(clash)}`, "give each its own path");
    }
  }
  for (const [at, { source }] of mounts.entries()) {
    if (source !== "/" && !isAbsolute(source))
      yield fault(["mounts", at, "source"], "the source is no absolute path", 'name a folder of the node, without ".."');
  }
  for (const [at, { name }] of volumes.entries()) {
    if (volumes.findIndex((volume) => volume.name === name) < at)
      yield fault(["volumes", at, "name"], `two volumes have the name ${name}`, "give each its own name");
  }
}

function* textFaults(template: Template): Faults {
  const { kind: runtime, command, environment, files, vm } = template;
  // A shell passes on no other names. No shell stands in front of a container.
  const variableName = runtime === "container" ? /^(?!__proto__$)[A-Za-z_][\w.-]{0,254}$/ : /^(?!__proto__$)[A-Za-z_]\w{0,254}$/;
  yield* nulFaults(["command"], command.join(""));
  for (const [kind, check] of listChecks(template)) {
    yield* nulFaults([kind, "command"], check.command?.join(""));
    for (const [name, value] of Object.entries(check.headers ?? {})) yield* secretFaults([kind, "headers", name], value);
  }
  yield* nulFaults(["vm", "kernelArgs"], vm?.kernelArgs);
  yield* secretFaults(["vm", "userData"], vm?.userData);
  yield* secretFaults(["vm", "tpmKey"], vm?.tpmKey);
  for (const [at, { content }] of files.entries()) yield* secretFaults(["files", at, "content"], content);
  for (const [name, value] of Object.entries(environment)) {
    const path = ["environment", name];
    if (!variableName.test(name))
      yield fault(path, "this is no name of a variable", "write letters, digits and _, no digit first");
    yield* nulFaults(path, value);
    yield* secretFaults(path, value);
  }
}

const nulFaults = (path: SpecFault["path"], text = ""): Faults =>
  text.includes("\0") ? [fault(path, "a program cannot be given a NUL character", "leave it out")] : [];

function secretFaults(path: SpecFault["path"], text = ""): Faults {
  // `$${` is a plain `${`. It is matched first, so that what follows it is not taken for a reference.
  const isMalformed = [...text.matchAll(/\$\$\{|\$\{secrets:([^{}]*)(\}?)/g)].some(
    ([, inner, end]) => inner !== undefined && (end === "" || parseSecretReference(inner) === null),
  );
  return isMalformed ? [fault(path, "a reference to a secret is malformed", "for example: ${secrets:db/password}")] : [];
}

function* timeFaults({ stop, restart, ...template }: Template): Faults {
  if (needsLease(template) && stop.graceMs > singletonGraceMsMax) {
    const message = "a singleton must have stopped before its node's lease counts as over";
    yield fault(["stop", "graceMs"], message, `write a grace of at most ${singletonGraceMsMax / 1_000}s`);
  }
  if (restart.delayMs > restart.delayMaxMs)
    yield fault(["restart", "delayMaxMs"], "the longest delay is shorter than the first", "raise it");
}

function* needFaults(template: Template): Faults {
  const needs = requiredCapabilities(template, undefined);
  if (needs.length > needsMax)
    yield fault(
      [],
      `there are too many secrets, ports and mounts: at most ${needsMax} together`,
      "put several values into one secret",
    );
  if (needs.some((need) => jsonBytes(need) > needBytesMax))
    yield fault([], "the path of a program, secret or mount is too long", "keep it within 1 KiB");
}
