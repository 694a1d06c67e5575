/**
 * Refuses a release that cannot open the instance's database, while that instance still runs. The release's own server is asked for its
 * version, beside the instance and without its data. What cannot be told is let through, and then fails as any release does.
 */
import { posix } from "node:path";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { Database, EngineName } from "@aether/core/internal/storage/database/kinds";
import { findServerProgram } from "@aether/core/internal/workloads/spec/database-server";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { FinalFault } from "../../workloads/tasks/loads.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { DatabasePorts, Mount } from "./ports.ts";
import { findInside, findServer, listPlaces, type Place } from "./servers.ts";
import { readAnswer } from "./program-output.ts";

type Version = Pick<Database, "engine" | "version">;

/** The data folders of a volume, and the one whose server answers. */
interface Data {
  readonly places: readonly Place[];
  readonly running: Place;
}

interface Misfit {
  readonly of: "version" | "folder";
  readonly why: string;
}

const script = embed(import.meta.url, "./server-version.sh");
const answerMs = 120_000;
const titles: Readonly<Record<EngineName, string>> = { postgresql: "PostgreSQL", mariadb: "MariaDB", mysql: "MySQL" };
const guide = "docs/guides/storage/database-care.md";

export async function checkRelease(ports: DatabasePorts, mount: Mount, template: Template, signal: AbortSignal): Promise<void> {
  const { task, name } = mount;
  const isSameServer = isSameJson(describeServer(task.template), describeServer(template));
  if (isSameServer || !template.volumes.some((entry) => entry.name === name)) return;
  const places = await listPlaces([mount]);
  // The volume of a service that makes copies has data folders too. So only the task in which the server answers counts.
  const running = await findServer(ports, places, signal);
  if (running === null) return;
  const findMisfitOf = (asked: Template) =>
    findMisfit(ports, { places, running }, asked, signal).catch((error: unknown) => {
      signal.throwIfAborted();
      ports.log.warn("release-not-checked", { task: task.id, why: reasonOf(error) });
      return null;
    });
  const misfit = await findMisfitOf(template);
  // The running release does open the data. If it seems to have the same misfit, its image chooses programs or folders in a way of its own.
  if (misfit !== null && misfit.of !== (await findMisfitOf(task.template))?.of) throw new FinalFault(misfit.why);
}

async function findMisfit(
  ports: DatabasePorts,
  { places, running }: Data,
  template: Template,
  signal: AbortSignal,
): Promise<Misfit | null> {
  const { dataFolder, found } = await askRelease(ports, running, template, signal);
  if (found === undefined) return null;
  const { mount } = running;
  const insideOf = ({ database }: Place) => findInside({ ...mount, task: { ...mount.task, template } }, database.path);
  const goesByPgdata =
    found.engine === "postgresql" && template.kind === "container" && dataFolder !== "" && !namesFolder(template);
  // After an upgrade by hand the volume has two data folders, and the release may mean the other one.
  const meant = goesByPgdata ? places.filter((place) => insideOf(place) === posix.resolve("/", dataFolder)) : places;
  if (meant.some(({ database }) => canOpen(found, database))) return null;
  if (!canOpen(found, running.database)) return { of: "version", why: explainVersion(found, running.database) };
  const why =
    `the release would start an empty database in ${dataFolder.slice(0, 100)}, and not open the data in ${running.inside}; ` +
    "mount the volume where it was, or set PGDATA to the data's folder";
  return { of: "folder", why };
}

const describeServer = ({ image, artifact, command, environment, volumes, container }: Template) => ({
  program: [image ?? null, artifact ?? null, command],
  folder: [environment["PGDATA"] ?? null, volumes.map(({ name, path }) => [name, path]), container?.volumeMounts ?? null],
});

/** Its command overrides PGDATA. */
const namesFolder = ({ command, container }: Template): boolean =>
  [...command, ...(container?.args ?? [])].some((word) => /(?:^|\s)-D|data[_-]directory|config[_-]file/.test(word));

async function askRelease(ports: DatabasePorts, { mount: { task }, database }: Place, template: Template, signal: AbortSignal) {
  const inTime = AbortSignal.any([signal, AbortSignal.timeout(answerMs)]);
  const programs = database.engine === "postgresql" ? ["postgres"] : ["mariadbd", "mysqld"];
  const ownProgram = template.kind === "process" ? findServerProgram(template) : undefined;
  const command =
    ownProgram === undefined
      ? ["sh", "-c", script, "sh", database.version, ...programs]
      : ["sh", "-c", 'echo; exec "$0" --version', ownProgram];
  const beside = await ports.openBeside({
    name: `release ${task.id}`,
    service: { ...task, template },
    folders: {},
    signal: inTime,
  });
  try {
    const { stdin, stdout, stderr } = await beside.exec(command);
    stdin.end();
    stderr.resume();
    const [dataFolder = "", answer = ""] = (await readAnswer(stdout)).split("\n");
    inTime.throwIfAborted();
    return { dataFolder, found: parseVersion(answer) };
  } finally {
    await beside.close();
  }
}

/** From "postgres (PostgreSQL) 18.1", "mariadbd  Ver 10.11.6-MariaDB-0+deb12u1 for …" or "mysqld  Ver 8.4.3 for …". */
export function parseVersion(answer: string): Version | undefined {
  const postgres = /\(PostgreSQL\) (9\.\d|\d{2,3})/.exec(answer)?.[1];
  if (postgres !== undefined) return { engine: "postgresql", version: postgres };
  const version = /\bVer (\d{1,3}\.\d{1,3})\./.exec(answer)?.[1];
  return version === undefined ? undefined : { engine: answer.includes("MariaDB") ? "mariadb" : "mysql", version };
}

/** MariaDB and MySQL upgrade earlier data by themselves. MariaDB reads that of MySQL up to 5.7. */
export function canOpen(server: Version, data: Version): boolean {
  if (server.engine !== data.engine)
    return server.engine === "mariadb" && data.engine === "mysql" && data.version.startsWith("5.");
  if (server.engine === "postgresql") return server.version === data.version;
  return server.version.localeCompare(data.version, "en", { numeric: true }) >= 0;
}

function explainVersion(server: Version, data: Version): string {
  const title = ({ engine, version }: Version): string => `${titles[engine]} ${version}`;
  const dump = { postgresql: "pg_dumpall", mariadb: "mariadb-dump", mysql: "mysqldump" }[data.engine];
  return (
    `${title(server)} cannot open the data of ${title(data)}. To change the version, save a dump with ${dump}, ` +
    `deploy with a volume of a new name, and load the dump; the steps are in ${guide}`
  );
}
