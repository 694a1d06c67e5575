import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { writeDurably } from "@aether/system/internal/durable-file";
import { readPerson } from "../pki/person.ts";
import type { Run } from "../terminal/command.ts";
import { exit, Failure, usage } from "../terminal/failure.ts";
import { momentText } from "../terminal/moment.ts";
import { printResult } from "../terminal/result.ts";
import { homePath, readTextFile } from "../terminal/text-file.ts";
import { parseAccess, type ParsedAccess } from "./access-file.ts";
import { givenEndpoint } from "./connection.ts";
import { readContexts, saveContext, type Context } from "./contexts.ts";
import { checkDates } from "./credentials.ts";
import { clusterFolder, importedFiles } from "../home/home.ts";

/** It becomes the name of a folder. */
const namePattern = /^[A-Za-z0-9][\w.@-]{0,127}$/;

/** `aether context import FILE`. Asks no member: the cluster need not be reachable yet. */
export const run: Run = async (call, shell) => {
  const path = homePath(call.arg("file"));
  const text = await readTextFile(path, { what: "the access file" });
  const access = parseAccess(text, path === "-" ? "standard input" : path);
  const { person } = access;
  checkDates(person, access.ca, Date.now());
  const endpoint = givenEndpoint(call);
  const endpoints = endpoint === undefined ? access.endpoints : [endpoint];
  if (endpoints.length === 0) throw usage("the access file names no endpoint", "name a member with --endpoint HOST:PORT");
  const context = await saveAccess(
    { ...access, endpoints },
    { name: call.text("name"), replace: call.switched("replace") },
    shell.home,
  );
  const { name, role, until } = person;
  const words = `commands now go to ${context.name}, as ${role} ${name} (until ${momentText(until)})`;
  printResult(call, shell, { current: context.name, cluster: context.cluster, endpoints, name, role, until }, words);
  return exit.done;
};

interface Naming {
  readonly name?: string | undefined;
  readonly replace?: boolean;
}

/** Makes a context of it, and makes that the current one. */
export async function saveAccess(access: ParsedAccess, naming: Naming, home: string): Promise<Context> {
  const { person, endpoints } = access;
  const context = {
    ...(await placeFor(access, naming, home)),
    cluster: { id: person.clusterId, name: access.cluster },
    endpoints,
  };
  await writeDurably(context.ca, access.cas);
  await writeDurably(context.key, access.key, 0o600);
  await writeDurably(context.certificate, person.certificate.toString());
  await saveContext(home, context, true);
  return context;
}

type Place = Pick<Context, "name" | "ca" | "certificate" | "key">;

/** The context's name and files. Without --replace only the same person's access to the same cluster is overwritten. */
async function placeFor(
  { cluster, person }: ParsedAccess,
  { name: given, replace = false }: Naming,
  home: string,
): Promise<Place> {
  const { contexts } = await readContexts(home);
  const folder = clusterFolder(home, cluster);
  const madeHere = existsSync(folder.journal)
    ? contexts.find(({ certificate }) => dirname(certificate) === folder.pki)
    : undefined;
  // Commands find a cluster's instances by its name: `cluster destroy` would hit the wrong one.
  if (madeHere !== undefined && madeHere.cluster.id !== person.clusterId)
    throw new Failure(
      exit.rejected,
      `another cluster called ${cluster} was made in ${home}`,
      "set AETHER_HOME to another folder for this one",
    );
  if (given !== undefined && !namePattern.test(given))
    throw usage(`--name ${JSON.stringify(given)} cannot be a context's name`, "use letters, digits and . _ - @");
  const names = given === undefined ? [cluster, `${person.name}@${cluster}`] : [given];
  for (const name of names) {
    const known = contexts.find((context) => context.name === name);
    if (known !== undefined && !replace) {
      const holder = await readPerson(known.certificate);
      if (known.cluster.id !== person.clusterId || (holder !== null && holder.name !== person.name)) continue;
      if (holder !== null && holder.issue > person.issue)
        throw new Failure(exit.rejected, `context ${name} has a newer certificate of ${person.name}`, "delete the old file");
    }
    // Bootstrap and scale write that context again, always with the same paths.
    return known !== undefined && known === madeHere ? known : { name, ...importedFiles(home, name) };
  }
  const message = `context ${names.at(-1)} exists, for another person or cluster`;
  throw new Failure(exit.rejected, message, "choose another with --name NAME, or overwrite it with --replace");
}
