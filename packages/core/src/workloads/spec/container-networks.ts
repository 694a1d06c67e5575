/** The key `networks` divides an application, or outside one a peer group. Agents load this file. */

/** Whatever lacks the key is on this network. It is the whole application and peer group, less those that have left it. */
export const defaultNetwork = "default";

type Networks = readonly string[] | undefined;

export const networksOf = (written: Networks): readonly string[] => written ?? [defaultNetwork];

export const listCommonNetworks = (some: Networks, others: Networks): readonly string[] =>
  networksOf(some).filter((name) => networksOf(others).includes(name));
