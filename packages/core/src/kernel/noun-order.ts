/** The order of nouns is stored: backups list their things in it, restores apply them in it, and digests depend on it. */
import type { Noun } from "./noun.ts";

/** Never reorder these. A new noun is inserted only if it must be restored before one of them. */
const storedOrder = `
  cluster node setting backup instance fleet operator upgrade rotation rotation-receipt access agent-token agent generation
  artifact pool network disk-policy profile class enrollment-rule fixed-node host-deployment service-policy image-token
  machine inventory tenant workload volume volume-job volume-backup placement auction power reboot node-reboot disruption
  chassis fencing fence endpoint feed service-address secret secret-store secret-version oidc login metrics-export entrance
  balancer routing acme certificate app-service deployment dashboard alert silence threshold receiver audit-sink git-source
  migration nic node-facts node-pin node-role node-system operation operation-target protection rke2-cluster rke2-node
  role-bundle rollout secret-store-outage signature signers site site-hub site-profile site-report vm-address-hold
  vm-network vm-snapshot volume-migration acme-zone cloud-certificate host-grant host-key log-sink network-address
  network-node pinned-image provisioning role-removal roster successor vm-route backup-key host-record proposal
  public-address trust-rule alert-rule ownership restoration restoration-part`
  .trim()
  .split(/\s+/);

/** Nouns that the list lacks follow by name. A release appends them to the list. */
export function sortNouns(nouns: readonly Noun[]): readonly Noun[] {
  const rank = ({ name }: Noun): number => (storedOrder.includes(name) ? storedOrder.indexOf(name) : storedOrder.length);
  return nouns.toSorted((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
}
