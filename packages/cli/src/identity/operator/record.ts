/**
 * The cluster's record of operators. Bootstrap issues certificates before there is a log, so they are only recorded with the first change
 * to the operators.
 */
import type { LoginAnswer } from "@aether/core/internal/identity/login/routes";
import { loginIdOf } from "@aether/core/internal/kernel/person";
import { clientOf, type OperatorAnswer, type OperatorsAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { bootstrapPeople, recordCertificates } from "../../base/context/certificate-renewal.ts";
import { readPerson, type Person } from "../../base/pki/person.ts";

/** The recorded operators, plus those known only from certificates on this computer, sorted by name. */
export async function readOperators(connection: Connection, home: string): Promise<OperatorsAnswer> {
  const { index, operators } = await recorded(connection);
  const all = new Map<string, OperatorAnswer>(operators.map((one) => [one.name, one]));
  for (const { name, role, issue, until } of await unrecorded(connection, home, operators))
    all.set(name, {
      name,
      role,
      issue,
      renews: true,
      addedBy: null,
      revoked: null,
      admin: role === "operator",
      ...all.get(name),
      until,
    });
  return { index, operators: [...all.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
}

/** Who is logged in. */
export const readLogins = async ({ api }: Connection): Promise<readonly LoginAnswer[]> =>
  (await clientOf(api).logins.list()).logins;

/** Brings the record up to date, then makes the change. */
export async function changeOperators<A>(connection: Connection, home: string, change: () => Promise<A>): Promise<A> {
  await recordCertificates(connection.api, await unrecorded(connection, home, (await recorded(connection)).operators));
  return await change();
}

const recorded = ({ api }: Connection): Promise<OperatorsAnswer> => clientOf(api).operators.list();

/** A member signs a certificate slightly after its entry is committed, so an expiry that is later by less than this is no renewal. */
const sameWithinMs = 3_600_000;

/** The certificates on this computer that the record lacks, or that were renewed since. Empty for a context that is a login. */
async function unrecorded(
  { context }: Connection,
  home: string,
  operators: readonly OperatorAnswer[],
): Promise<readonly Person[]> {
  const own = await readPerson(context.certificate);
  if (loginIdOf(own?.name ?? "") !== undefined) return [];
  return [...(own === null ? [] : [own]), ...(await bootstrapPeople(context, home))].filter(({ name, issue, until }) => {
    const row = operators.find((one) => one.name === name);
    return row === undefined || (row.issue === issue && row.renews && row.revoked === null && until > row.until + sameWithinMs);
  });
}
