/** The job that masks a copy's data. It has the program, variables and volumes of one service, and another command. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { isReader } from "../../workloads/spec/storage.ts";
import type { DeclaredJob } from "../release/job.ts";
import type { DeclaredService } from "../release/release.ts";
import type { Mask } from "./commands.ts";

export interface Masking {
  /** The copy's services, one of which now shares its volumes with the job. */
  readonly services: readonly DeclaredService[];
  readonly job: DeclaredJob;
  /** The names of the services that run while the job does. */
  readonly running: readonly string[];
}

const jobName = "mask-data";

/** `services` are the copy's. With `isClosed`, the job reaches nothing outside the copy, also if the services do. */
export function planMasking(services: readonly DeclaredService[], mask: Mask, isClosed: boolean): Masking | Rejection {
  const names = services.map(({ name }) => name);
  const host = services.find(({ name }) => name === mask.in);
  const unknown = mask.with.find((name) => !names.includes(name));
  if (host === undefined || unknown !== undefined)
    return reject("not_found", `the copy has no service ${unknown ?? mask.in}`, `name one of ${names.join(", ")}`);
  if (mask.command.trim() === "") return reject("invalid", "the mask's command is empty", "give a command, or no mask");
  const sharing = shareVolumes(host, services);
  if ("rejected" in sharing) return sharing;

  const running = withNeededServices(services, mask.with);
  const { limitsRollouts: _limitsRollouts, ...spec } = sharing.content.spec;
  const template: Template = { ...toJobTemplate(spec.template, mask), ...(isClosed && { internet: false }) };
  // No release waits for the job, so a deployment declares it and does not start it.
  const job: DeclaredJob = { name: jobName, spec: { ...spec, type: "job", replicas: 1, before: [], template } };
  return { services: services.map((each) => (each === host ? sharing : each)), job, running };
}

/** Only a volume of the application can be mounted by a job and a service. */
function shareVolumes(host: DeclaredService, services: readonly DeclaredService[]): DeclaredService | Rejection {
  const { spec } = host.content;
  const isOwn = (entry: Template["volumes"][number]): boolean => entry.ofApplication === undefined && !isReader(entry);
  const own = spec.template.volumes.filter(isOwn);
  if (own.length === 0) return host;
  const ofOthers = services.flatMap((each) => (each === host ? [] : each.content.spec.template.volumes));
  const hasNamesake = ofOthers.some((entry) => !isOwn(entry) && own.some(({ name }) => name === entry.name));
  if (host.settings.instances > 1 || spec.type === "daemon" || hasNamesake)
    return reject(
      "conflict",
      `one mask cannot get the volumes of ${host.name}, because each instance has its own or others mount that name`,
      `run the mask in a client of it, and add --mask-with ${host.name}`,
    );
  const volumes = spec.template.volumes.map((entry) => (isOwn(entry) ? { ...entry, ofApplication: {} } : entry));
  return { ...host, content: { ...host.content, spec: { ...spec, template: { ...spec.template, volumes } } } };
}

function withNeededServices(services: readonly DeclaredService[], wanted: readonly string[]): readonly string[] {
  const reached = new Set(wanted);
  for (const name of reached) {
    const template = services.find((each) => each.name === name)?.content.spec.template;
    const needed = template === undefined ? [] : [...listNeededServices(template), template.container?.networkOf];
    for (const other of services) if (needed.includes(other.name)) reached.add(other.name);
  }
  return [...reached];
}

function toJobTemplate(service: Template, mask: Mask): Template {
  const { init: _init, health: _health, readiness: _readiness, roles: _roles, peers: _peers, container, ...kept } = service;
  const { before: _before, ...stop } = service.stop;
  const uses = [...new Set([...(service.uses ?? []), ...mask.with])];
  return {
    ...kept,
    // The command is the person's text, in which the node must fill nothing in.
    command: ["/bin/sh", "-c", mask.command.replaceAll("${", () => "$${")],
    commandSecrets: true,
    // Half a masking may not be repeatable, and a failure must reach the person.
    restart: { ...service.restart, when: "never" },
    stop,
    ...(uses.length > 0 && { uses, waitFor: mask.with }),
    ...(container && { container: toJobContainer(container) }),
  };
}

/** The job must not answer to the service's names. */
function toJobContainer(container: NonNullable<Template["container"]>): NonNullable<Template["container"]> {
  const { args: _args, peerNames: _peerNames, sharesNetwork: _sharesNetwork, networkOf: _networkOf, ...others } = container;
  const { hostname: _hostname, requireVolumes: _requireVolumes, ...kept } = others;
  return kept;
}
