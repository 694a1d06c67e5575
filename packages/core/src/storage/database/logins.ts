/** The logins that the official images make from their variables. Agents load this file, so it imports nothing of Effect. */
import type { EngineName } from "./kinds.ts";

/** Each variable may also be given as NAME_FILE. */
export interface Login {
  readonly passwordVariable: string;
  readonly userVariables: readonly string[];
  /** Without it the login exists only if a variable names the user. */
  readonly defaultUser?: string;
  /** It is the administrator's, beside that of the application. */
  readonly isRoot?: true;
}

const ofMysql = (prefixes: readonly string[]): readonly Login[] => [
  ...prefixes.map((prefix) => ({
    passwordVariable: `${prefix}_PASSWORD`,
    userVariables: prefixes.map((each) => `${each}_USER`),
  })),
  ...prefixes.map(
    (prefix) => ({ passwordVariable: `${prefix}_ROOT_PASSWORD`, userVariables: [], defaultUser: "root", isRoot: true }) as const,
  ),
];

/** Of two for the same purpose, the first that a service has counts. A process has no image, and may have only the variables of psql. */
const logins: Readonly<Record<EngineName, readonly Login[]>> = {
  postgresql: [
    { passwordVariable: "POSTGRES_PASSWORD", userVariables: ["POSTGRES_USER"], defaultUser: "postgres" },
    { passwordVariable: "PGPASSWORD", userVariables: ["PGUSER"], defaultUser: "postgres" },
  ],
  mariadb: ofMysql(["MARIADB", "MYSQL"]),
  mysql: ofMysql(["MYSQL"]),
};

/** The application's comes first. */
export function listLogins(engine: EngineName, environment: Readonly<Record<string, string>>): readonly Login[] {
  const has = (name: string): boolean => Boolean(environment[name] || environment[`${name}_FILE`]);
  const given = logins[engine].filter(
    (login) => has(login.passwordVariable) && (login.defaultUser ?? login.userVariables.some(has)),
  );
  return [given.find(({ isRoot }) => !isRoot), given.find(({ isRoot }) => isRoot)].flatMap((login) => login ?? []);
}
