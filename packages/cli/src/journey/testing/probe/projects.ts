/** The projects of fixtures/applications/probe. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse, stringify } from "yaml";

export const probeFolder = join(import.meta.dirname, "../../../../../../fixtures/applications/probe");

/** Below a project's `x-test`. */
interface Instructions {
  /** Beside the Compose file. */
  readonly files?: Readonly<Record<string, string>>;
  /** By service: facts that must hold on each side, so that two failures do not count as equal. */
  readonly expects?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Ports of the machine, which a visitor calls. */
  readonly visits?: readonly number[];
  /** Services that the operator restarts. */
  readonly restarts?: readonly string[];
  /** A flag of `aether app access grant`. */
  readonly grant?: string;
  /** A command before `docker compose up`. */
  readonly prepare?: string;
  /** It is left out under an older Docker. */
  readonly needsDocker28?: true;
  /** Compose cannot run it in the lab, so only `expects` is checked. */
  readonly onlyAether?: true;
}

interface Service {
  readonly environment?: object;
  readonly [key: string]: unknown;
}

interface ComposeFile {
  readonly services: Readonly<Record<string, Service>>;
}

export interface ProbeProject extends Instructions {
  readonly name: string;
  readonly compose: ComposeFile;
}

export function readProjects(): readonly ProbeProject[] {
  const text = readFileSync(join(probeFolder, "projects.yaml"), "utf8");
  const written = parse(text) as Record<string, ComposeFile & { readonly "x-test"?: Instructions }>;
  return Object.entries(written).map(([name, { "x-test": instructions, ...compose }]) => ({ ...instructions, name, compose }));
}

/** What a service's probe calls itself. */
export const probeId = (project: string, service: string): string => `${project}_${service}`;

/** Of the services that run. With `variable`, only of those that set it. */
export const listProbeIds = ({ name, compose }: ProbeProject, variable?: string): readonly string[] =>
  Object.entries(compose.services)
    .filter(([, { profiles, environment = {} }]) => profiles === undefined && (variable === undefined || variable in environment))
    .map(([service]) => probeId(name, service));

/** Writes its folder below `parent`, and returns the Compose file. */
export function writeProject({ name, compose, files }: ProbeProject, parent: string): string {
  const services = Object.entries(compose.services).map(([key, service]) => [
    key,
    {
      ...("build" in service || "extends" in service ? {} : { image: "probe" }),
      ...service,
      environment: { ...service.environment, PROBE_ID: probeId(name, key) },
      // With the usual reservation, the services of all projects would not fit on two cores.
      ...("cpus" in service ? {} : { "x-aether": { cpu: 0.01, cpu_limit: "none" } }),
    },
  ]);
  const all = { ...files, "compose.yaml": stringify({ ...compose, services: Object.fromEntries(services) }) };
  for (const [file, text] of Object.entries(all)) {
    mkdirSync(dirname(join(parent, name, file)), { recursive: true });
    writeFileSync(join(parent, name, file), text);
  }
  return join(parent, name, "compose.yaml");
}
