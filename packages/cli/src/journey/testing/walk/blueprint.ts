/** The blueprint of the walk's applications. All have the same names for their services, and back up to one repository. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "smol-toml";
import { postgresPrograms } from "../guestbook.ts";
import { type Application, type Service, type Store } from "./model.ts";
import type { Site } from "./site.ts";

export interface Variation {
  /** The service or job that ends with an error. */
  readonly fault?: "web" | "migrate";
  readonly isCanary?: boolean;
  /** The file gives the worker's own volume no size. */
  readonly isUnsized?: boolean;
  readonly hasStandby?: boolean;
}

const readProgram = (name: string): string =>
  readFileSync(join(import.meta.dirname, "../../../../../../fixtures/applications/ledger", name), "utf8");

export const hostOf = (owner: string, service: Service): string => `${service}.${owner}.example.com`;

export function volumeOf({ settings }: Application, store: Store): string {
  const volumes = { postgres: `${settings.databaseName}.0.data`, sqlite: "worker.0.state", uploads: "uploads" };
  return `${settings.name}/${volumes[store]}`;
}

export function formatBlueprint(
  application: Application,
  site: Site,
  { fault, isCanary = false, isUnsized = false, hasStandby = false }: Variation = {},
): string {
  const { owner, copyOf, settings } = application;
  const { databaseName } = settings;
  const repository = join(site.sharedFolder.onNodes, "backups");
  const root = site.image === null ? "" : "/";
  const mount = (name: string) => ({ name, path: root + name });
  const ownVolume = (name: string) => ({ ...mount(name), size: "512MiB" });
  const workload = (role: string, environment: Record<string, string>) => ({
    name: role,
    ...(site.image !== null && { image: site.image }),
    command: ["sh", "program.sh"],
    cpu: 0.05,
    cpu_limit: "none",
    memory: "128MiB",
    environment: { ROLE: role, ...environment, ...(fault === role && { FAULT: role }) },
    files: [
      { path: `${root}program.sh`, content: readProgram("program.sh"), mode: "755" },
      { path: `${root}mask.sh`, content: readProgram("mask.sh"), mode: "755" },
      { path: `${root}www/cgi-bin/rows`, content: readProgram("rows.sh"), mode: "755" },
    ],
  });
  const password = { PGPASSWORD: `\${secrets:${owner}/db}` };
  const client = { ...password, PGHOST: `\${services:${databaseName}.host}`, PGPORT: `\${services:${databaseName}.port}` };
  const listener = { LISTEN: "${instance:host}:${ports:main}" };
  // By its name this is another party's key, so no restore of data takes it back. The database's password is one that does go back.
  const apiKey = { API_KEY: `\${secrets:${owner}/key}` };
  const server = (service: Service, environment: Record<string, string>) => ({
    ...workload(service, { ...environment, ...listener, ...apiKey, RELEASE: String(settings.release) }),
    ports: [{ name: "main" }],
    routes: [{ host: hostOf(owner, service) }],
  });
  const canary = { strategy: "canary", hold: "0s", min_requests: 0, steps: [{ percent: 50, observe: "1h" }] };

  return stringify({
    name: copyOf ?? settings.name,
    ...(copyOf !== null && { stages: { staging: { name: settings.name } } }),
    generated_secrets: [`${owner}/db`],
    shared: [`repository:${repository}`, "secret:backup/password"],
    environment: {
      OWNER: owner,
      POSTGRES_PROGRAMS: postgresPrograms,
      PGUSER: "app",
      PGDATABASE: "postgres",
      PGCONNECT_TIMEOUT: 5,
    },
    deployment: { healthy_for: "0s" },
    backup: { repository, password: "${secrets:backup/password}", time_zone: backupTimeZone },
    volumes: [{ name: "uploads", size: "16MiB" }],
    services: [
      {
        ...workload("db", { ...password, ...listener, ...(hasStandby && { SOCKET_FOLDER: "/tmp" }) }),
        name: databaseName,
        // PostgreSQL refuses to run as root.
        ...(site.image === null && process.getuid?.() === 0 && { user: "nobody" }),
        ports: [{ name: "main", protocol: "tcp", service: 5432 }],
        volumes: [ownVolume("data")],
        stop: { signal: "SIGINT" },
        ...(hasStandby && { failover: "0s" }),
      },
      { ...server("web", client), instances: settings.instances, uses: [databaseName], ...(isCanary && { deployment: canary }) },
      { ...server("worker", {}), volumes: [isUnsized ? mount("state") : ownVolume("state"), mount("uploads")] },
    ],
    jobs: [
      { ...workload("migrate", client), before: ["web"], uses: [databaseName], timeout: "2m" },
      { ...workload("nightly", {}), schedule: nightlySchedule, timeout: "2m", volumes: [ownVolume("reports"), mount("uploads")] },
    ],
  });
}

/** An hour before the walk began, so that the job runs only when a step asks for it. */
const nightlySchedule = `0 ${(new Date().getUTCHours() + 23) % 24} * * *`;

/** The zone in which the default schedule's 02:30 has just passed, so that backups too are made only when a step asks for them. */
const backupTimeZone = zoneWithHour(3, new Date());

/** The sign of such a zone's name is that of the hours which it is behind UTC. */
function zoneWithHour(hour: number, now: Date): string {
  const behind = ((now.getUTCHours() - hour + 36) % 24) - 12;
  return behind < 0 ? `Etc/GMT${behind}` : `Etc/GMT+${behind}`;
}
