/** The router's table of nftables, and the transaction that leads from one to the next. */
import type { NetworkPlan, HostEnvironment } from "../ports.ts";
import { elementsOf, filterVersion, refusedSet, renderChain } from "../rule-text.ts";
import { groupSet, relaySet, renderFilter, type Chains } from "./filter.ts";
import { renderTranslation } from "./translation.ts";

export interface RouterTable {
  readonly chains: Chains;
  /** They hold single addresses, because a set of intervals is slow to change. */
  readonly sets: ReadonlyMap<string, ReadonlySet<string>>;
}

export const routerTable = "ip aether";

export function buildTable(plan: NetworkPlan, environment: HostEnvironment): RouterTable {
  const sets = new Map<string, ReadonlySet<string>>();
  for (const [group, addresses] of Object.entries(plan.sets)) sets.set(groupSet(group), new Set(filterVersion(4, addresses)));
  for (const [group, addresses] of Object.entries(plan.relaySets))
    sets.set(relaySet(group), new Set(filterVersion(4, addresses)));
  return { chains: { ...renderFilter(plan, environment), ...renderTranslation(plan, environment) }, sets };
}

/**
 * One transaction, so no packet meets half a table. It is empty if nothing differs. Without `loaded` it replaces whatever the kernel has.
 * Only the chains that differ are written, and of a set only the addresses that come and go.
 */
export function renderChange(loaded: RouterTable | undefined, wanted: RouterTable): string {
  const before: RouterTable = loaded ?? { chains: {}, sets: new Map() };
  const changed = Object.entries(wanted.chains).filter(([name, rules]) => rules.join("\n") !== before.chains[name]?.join("\n"));
  const goneChains = Object.keys(before.chains).filter((name) => !Object.hasOwn(wanted.chains, name));
  const goneSets = [...before.sets.keys()].filter((name) => !wanted.sets.has(name));
  const stale = [...changed.map(([name]) => name).filter((name) => Object.hasOwn(before.chains, name)), ...goneChains];
  const chains = changed.map(([name, rules]) => renderChain(name, rules));
  const fresh = [
    `add table ${routerTable}`,
    `delete table ${routerTable}`,
    `table ${routerTable} {\n  ${refusedSet("ipv4_addr")}\n}`,
  ];
  return [
    ...(loaded === undefined ? fresh : []),
    ...[...wanted.sets].flatMap(([name, addresses]) => changeSet(name, before.sets.get(name), addresses)),
    ...stale.map((name) => `flush chain ${routerTable} ${name}`),
    ...(chains.length === 0 ? [] : [`table ${routerTable} {\n${chains.join("\n")}\n}`]),
    ...goneChains.map((name) => `delete chain ${routerTable} ${name}`),
    ...goneSets.map((name) => `delete set ${routerTable} ${name}`),
  ].join("\n");
}

function changeSet(name: string, loaded: ReadonlySet<string> | undefined, wanted: ReadonlySet<string>): readonly string[] {
  const added = [...wanted].filter((address) => loaded?.has(address) !== true);
  const removed = [...(loaded ?? [])].filter((address) => !wanted.has(address));
  return [
    ...(loaded === undefined ? [`add set ${routerTable} ${name} { type ipv4_addr; }`] : []),
    ...(added.length === 0 ? [] : [`add element ${routerTable} ${name} ${elementsOf(added)}`]),
    ...(removed.length === 0 ? [] : [`delete element ${routerTable} ${name} ${elementsOf(removed)}`]),
  ];
}
