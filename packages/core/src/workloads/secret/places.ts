/**
 * Tells what a secret is for, from the variables and files through which a workload gets it. No file says so, and programs agree well on
 * these names. A name that says nothing counts as one that data may need.
 */
import { listCommandsWithSecrets } from "../spec/commands.ts";
import { inTenant, referencesIn } from "../spec/secrets.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";

/** A variable, a file or an option. `position` counts the secrets in its text. */
export interface Place {
  readonly name: string;
  readonly position: number;
}

/** The official images of databases read these only when they find no data. */
const firstPassword =
  /^(?:POSTGRES_PASSWORD|(?:MYSQL|MARIADB)(?:_ROOT)?_PASSWORD|MONGO_INITDB_ROOT_PASSWORD|RABBITMQ_DEFAULT_PASS)(?:_FILE)?$/;
const ofDatabase = /(?<![a-z])(?:DB|PG)|DATABASE|SQL|POSTGRES|MARIADB|MONGO/i;
const address = /(?:HOST|HOSTNAME|SERVER|ADDR|URL|URI|DSN)$/i;
const ofMailOrVendor = /SMTP|MAIL|WEBHOOK|STRIPE|LICEN[CS]E/i;
const ofApi = /API[_.-]?(?:KEY|TOKEN|SECRET)|(?:ACCESS|AUTH|BOT)[_.-]?(?:KEY|TOKEN)|CLIENT[_.-]?SECRET/i;
const ofCertificate = /(?<![a-z])(?:TLS|SSL|CERT|CRT)/i;
const ofStoredData = /CRYPT|SALT|INIT/i;

/** A template never changes, and may name hundreds of secrets, each of which is asked for. */
const placesByTemplate = new WeakMap<Template, ReadonlyMap<string, readonly Place[]>>();

export function listPlaces({ template, tenant }: WorkloadSpec, path: string): readonly Place[] {
  const places = placesByTemplate.get(template) ?? findPlaces(template);
  placesByTemplate.set(template, places);
  const folder = inTenant("", tenant);
  return path.startsWith(folder) ? (places.get(path.slice(folder.length)) ?? []) : [];
}

/** By the paths as the template writes them. */
function findPlaces(template: Template): ReadonlyMap<string, readonly Place[]> {
  const files = template.files.map((file) => [file.path, file.content] as const);
  // In a command, the option before the secret or in its word says what it is for.
  const commands = listCommandsWithSecrets(template).flatMap(({ words }) =>
    words.map((word, at) => [`${words[at - 1] ?? ""} ${word.split("${")[0]}`.trim(), word] as const),
  );
  const places = new Map<string, readonly Place[]>();
  for (const [name, text] of [...Object.entries(template.environment), ...files, ...commands]) {
    const paths = referencesIn([text], null).map(({ path }) => path);
    for (const path of new Set(paths)) places.set(path, [...(places.get(path) ?? []), { name, position: paths.indexOf(path) }]);
  }
  return places;
}

export const isFirstPasswordVariable = (name: string): boolean => firstPassword.test(name);

export const isDatabaseVariable = (name: string): boolean => ofDatabase.test(name) && !ofStoredData.test(name);

export const hasFirstPassword = ({ template }: WorkloadSpec): boolean =>
  Object.keys(template.environment).some(isFirstPasswordVariable);

export function takesAsFirstPassword(spec: WorkloadSpec, path: string): boolean {
  const names = listPlaces(spec, path).map(({ name }) => name);
  return Object.entries(spec.template.environment).some(
    ([name, text]) => isFirstPasswordVariable(name) && (names.includes(name) || names.includes(text)),
  );
}

/** Whether the workload has the address of a database, and logs in there with the secret. */
export function isDatabaseLogin(spec: WorkloadSpec, path: string): boolean {
  const hasAddress = Object.keys(spec.template.environment).some((name) => ofDatabase.test(name) && address.test(name));
  return hasAddress && listPlaces(spec, path).every(({ name }) => isDatabaseVariable(name));
}

/** Whether somebody else has issued the value, as a mail provider does. That party does not go back in time with a restore. */
export function isIssuedElsewhere(spec: WorkloadSpec, path: string): boolean {
  // A file's folders, such as /etc/mail, say little about the file.
  const names = listPlaces(spec, path).map(({ name }) => name.slice(name.lastIndexOf("/") + 1));
  const isOfOtherParty = (name: string): boolean => [ofMailOrVendor, ofApi, ofCertificate].some((kind) => kind.test(name));
  return names.every((name) => isOfOtherParty(name) && !ofDatabase.test(name) && !ofStoredData.test(name));
}
