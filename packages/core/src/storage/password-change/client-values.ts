/**
 * Decides which secrets get a new password, and with what value. A client may have the password in a secret of its own: from an env file, or
 * inside a URL. Only the names of variables tell that from another secret that happens to have the same value, as a user `postgres` may.
 */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { services } from "../../delivery/application/state.ts";
import { typableName } from "../../workloads/names/resolve.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { applicationOfSpec } from "../../workloads/placement/volume-users.ts";
import { isDatabaseVariable, listPlaces } from "../../workloads/secret/places.ts";
import { findPassword, isPasswordName } from "../../workloads/spec/passwords.ts";
import { inTenant, newestPathsOf } from "../../workloads/spec/secrets.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { listTargets, serviceIdOf, type PasswordTarget } from "./target.ts";

export interface NewPassword {
  readonly password: string;
  readonly isRoot: boolean;
  /** The text of a secret, or undefined. */
  readonly read: (path: string) => string | undefined;
}

/** The psql of PostgreSQL 13 cuts a longer one short. */
const passwordBytesMax = 99;
/** Its groups are all before the password, and the password. */
const databaseUrl = /((?:postgres|mysql|mariadb)[\w+]*:\/\/[^\s/:@]*:)([^\s/]+)(?=@)/gi;
const isUrlSafe = (text: string): boolean => /^[\w.~-]+$/.test(text);

/** By path. The database's own secret comes first. */
export function planValues(world: World, target: PasswordTarget, wanted: NewPassword): ReadonlyMap<string, string> | Rejection {
  const { password, read } = wanted;
  if (password === "" || /\p{Cc}/u.test(password) || new TextEncoder().encode(password).length > passwordBytesMax)
    return reject(
      "invalid",
      `a password is one line of at most ${passwordBytesMax} bytes`,
      "leave it out to get a generated one",
    );
  const secret = chooseSecret(world, target, wanted.isRoot);
  if (typeof secret !== "string") return secret;
  const earlier = read(secret)?.replace(/\r?\n$/, "");
  if (earlier === undefined)
    return reject("conflict", `secret ${secret} is sealed under another cluster secret`, "aether secret reseal --help");
  const values = new Map([[secret, password]]);
  const neighbours = listNeighbours(world, target.workload);
  for (const client of [...neighbours, ...world.by(workloads, "secret", secret).filter(({ row }) => !isRemoved(row.wanted))]) {
    const { spec } = client.row;
    const own = neighbours.includes(client) ? newestPathsOf(spec.template, spec.tenant) : [];
    for (const path of own.filter((each) => !values.has(each))) {
      const names = listPlaces(spec, path).map(({ name }) => name);
      const value = listTargets(world, path).size > 0 ? undefined : rewrite(read(path) ?? "", names, earlier, wanted);
      if (value !== undefined) values.set(path, value);
    }
    const refusal = findClientRefusal(world, client, [...values.keys()], earlier, password);
    if (refusal !== null) return refusal;
  }
  const [, copy] = values.keys();
  // Nothing tells which of the two databases such a secret is for.
  if (copy !== undefined && hasTwin(world, neighbours, secret, read))
    return reject(
      "conflict",
      `two databases have this password, and the secret ${copy} may be for either`,
      "let each client name the variable of its database, and deploy first",
    );
  return values;
}

function chooseSecret(world: World, { workload, logins }: PasswordTarget, isRoot: boolean): string | Rejection {
  const name = typableName(world, serviceIdOf(workload), "app");
  const login = isRoot ? logins.find((each) => each.isRoot) : logins[0];
  if (login === undefined)
    return reject(
      "invalid",
      `${name} has no variable such as ${isRoot ? "MARIADB_ROOT_PASSWORD" : "POSTGRES_PASSWORD or MARIADB_PASSWORD"}`,
      isRoot ? "leave out --root" : `change the password inside the database: aether exec ${name}`,
    );
  return (
    login.secret ??
    reject(
      "invalid",
      `${login.passwordVariable} of ${name} is not a whole secret of the cluster, so no command can change it`,
      "move the present password into .env and write ${DB_PASS}, or in a TOML file ${secrets:NAME}; deploy, and try again",
    )
  );
}

/** The services and jobs of its application. */
function listNeighbours(world: World, database: Workload): readonly Workload[] {
  const application = applicationOfSpec(world, database.row.spec);
  if (application === undefined) return [];
  const releases = world.by(services, "application", application).flatMap(({ id }) => world.by(workloads, "service", id));
  return [...releases, ...world.by(workloads, "application", application)].filter(({ row }) => !isRemoved(row.wanted));
}

/** Whether another database of the application has the same password. */
function hasTwin(world: World, neighbours: readonly Workload[], secret: string, read: NewPassword["read"]): boolean {
  const own = listTargets(world, secret);
  const paths = neighbours.flatMap(({ row: { spec } }) => newestPathsOf(spec.template, spec.tenant));
  return paths.some((path) => read(path) === read(secret) && [...listTargets(world, path).keys()].some((id) => !own.has(id)));
}

/** Undefined if the secret does not hold the earlier password. `names` are the variables and files that have the secret. */
function rewrite(
  value: string,
  names: readonly string[],
  earlier: string,
  { password, isRoot }: NewPassword,
): string | undefined {
  const isLogin = (name: string): boolean => isPasswordName(name) && isDatabaseVariable(name) && (isRoot || !/ROOT/i.test(name));
  const isInUrl = (name: string): boolean => isDatabaseVariable(name) && /(?:URL|URI|DSN)$/i.test(name);
  if (value.replace(/\r?\n$/, "") === earlier)
    return names.every((name) => isLogin(name) || isInUrl(name)) ? password : undefined;
  const isEarlier = (text: string): boolean => text === earlier || text === encodeURIComponent(earlier);
  const rewritten = value.replaceAll(databaseUrl, (whole, before: string, text: string) =>
    isEarlier(text) ? before + encodeURIComponent(password) : whole,
  );
  return rewritten === value ? undefined : rewritten;
}

function findClientRefusal(world: World, client: Workload, paths: readonly string[], earlier: string, password: string) {
  const { template, tenant } = client.row.spec;
  const name = typableName(world, serviceIdOf(client), "app");
  for (const [variable, text] of Object.entries(template.environment)) {
    if (isDatabaseVariable(variable) && findPassword(variable, text)?.text === earlier)
      return reject(
        "conflict",
        `${variable} of ${name} has the password itself, and would keep it`,
        "write the secret there, and deploy first",
      );
    const [, inUrl = ""] = /:\/\/.*:\$\{secrets:([^{}]*)\}@/.exec(text) ?? [];
    if (paths.includes(inTenant(inUrl, tenant)) && !isUrlSafe(password))
      return reject("invalid", `${variable} of ${name} has the password in a URL`, "use only letters, digits and . _ ~ -");
  }
  return null;
}
