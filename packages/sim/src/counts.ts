/** Adds up counters by name. */
export function sumCounts(of: Iterable<Readonly<Record<string, number>>>): Record<string, number> {
  const total: Record<string, number> = {};
  for (const one of of) for (const [name, value] of Object.entries(one)) total[name] = (total[name] ?? 0) + value;
  return total;
}

/** The counts of all groups, named "group.count". */
export const prefixed = (
  groups: Readonly<Record<string, Readonly<Record<string, number>> | undefined>>,
): Record<string, number> =>
  Object.fromEntries(
    Object.entries(groups).flatMap(([group, counts = {}]) =>
      Object.entries(counts).map(([name, count]) => [`${group}.${name}`, count]),
    ),
  );
