/** The roles of people, and how long their certificates last. */

export const personRoles = ["operator", "viewer"] as const;
export type PersonRole = (typeof personRoles)[number];
export const isPersonRole = (role: string): role is PersonRole => (personRoles as readonly string[]).includes(role);

/** The command line that gives this access, for hints. */
export const addLine = (name: string, role: PersonRole, isProgram = false, rightsFlags: string): string =>
  `aether operator add ${name}${rightsFlags}${role === "viewer" ? " --role viewer" : ""}${isProgram ? " --program" : ""}`;

/** The life of a certificate that renews, and the longest of one that does not. */
export const personDays = 365;
export const daysMax = 3650;
export const dayMs = 86_400_000;

/** NAME+ID, then ~TAG if its grant has rights, then @TENANT if it has one. No other name has a `+`. */
const loginPattern = /^(?=.{1,64}$)[a-z0-9][a-z0-9._-]*\+([0-9a-f]{10})(?:~[0-9a-f]{8})?(?:@[a-z][a-z0-9-]*)?$/;

/** The id in the name of somebody who came by `aether login`; undefined for all others. */
export const loginIdOf = (name: string): string | undefined => loginPattern.exec(name)?.[1];

/** Whether the name carries a tag, which stands for rights that are narrower than its role. */
export const hasRightsTag = (name: string): boolean => name.includes("~");

/** The name in the certificate of a login. Only `id` tells accounts apart; the part before it is for readers. */
export function loginName(account: string, id: string, tenant?: string, rightsTag?: string): string {
  const tagged = rightsTag === undefined ? id : `${id}~${rightsTag}`;
  const suffix = tenant === undefined ? `+${tagged}` : `+${tagged}@${tenant}`;
  return `${nearestName(account.replace(/@[^@]*$/, ""), 64 - suffix.length) || "user"}${suffix}`;
}

/** What is left of a text in the letters that names may have; "" when nothing is. */
export const nearestName = (text: string, charsMax = 64): string =>
  text
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .replace(/[^a-z0-9._-]+/g, "-")
    .slice(0, charsMax)
    .replace(/^[._-]+|[._-]+$/g, "");
