/** The roles of people, and how long their certificates last. */

export const personRoles = ["operator", "viewer"] as const;
export type PersonRole = (typeof personRoles)[number];
export const isPersonRole = (role: string): role is PersonRole => (personRoles as readonly string[]).includes(role);

/** The command line that gives this access, for hints. */
export const addLine = (name: string, role: PersonRole): string =>
  role === "viewer" ? `aether operator add ${name} --role viewer` : `aether operator add ${name}`;

/** The life of a certificate that renews, and the longest of one that does not. */
export const personDays = 365;
export const daysMax = 3650;
export const dayMs = 86_400_000;
