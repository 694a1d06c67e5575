/**
 * The orders that releases have fixed, where they differ from the order of the key table. A new key needs no entry here: `inOrder` puts
 * whatever a list does not name at the end.
 */

/** A copy of `record` with the entries that `order` names first, and the others behind them as they were. */
export function inOrder<T extends object>(order: readonly string[], record: T): T {
  const entries = record as Readonly<Record<string, unknown>>;
  const ordered: Record<string, unknown> = {};
  for (const name of order) if (name in entries) ordered[name] = entries[name];
  return Object.assign(ordered, record);
}

const names = (text: string): readonly string[] => text.trim().split(/\s+/);

/** The fields of the stored structs. Their order is that of the bytes in the log, and of the OpenAPI document. */
export const storedOrder = {
  spec: names(`
    type replicas schedule labels tenant priority constraints spread maxUnavailable limitsRollouts onSecretChange onDrain template
    service application before backup`),
  template: names(`
    kind command init references user artifact unpack image resources ports environment files volumes mounts health readiness
    checkRoute restart timeoutMs stop singleton whenCutOff stay vm container uses waitFor hostAliases dns`),
  vm: names("engine machine kernel initrd kernelArgs balloon userData networkConfig network"),
  container: names("args workingDir readOnlyRoot capabilities dropCapabilities sysctls devices tmpfs"),
  volume: names("name path sizeBytes driver replication location options from volume owner mode readOnly image"),
  backup: names(`
    repository schedule snapshotSchedule volumes before after hookTimeoutMs method maxPauseMs keep keepSnapshots verifyPercent`),
};

/** The keys in the order in which `toSpec` stores them. A dry run names the new fields of a spec and of its template in this order. */
export const conversionOrder = names(`
  type replicas labels tenant priority pool constraints spread spread_strict max_unavailable on_secret_change on_drain
  kind command init artifact image cpu memory disk ports environment files volumes mounts health readiness restart stop timeout
  singleton stay when_cut_off uses wait_for host_aliases dns user engine machine balloon kernel initrd kernel_args cloud_init network
  firmware secure_boot tpm tpm_key cdrom disk_bus nic_model display`);

/** The keys of an exported file. People keep such files in git, where another order would show as a change. */
export const exportOrder = {
  beforeContainerKeys: names(`
    kind type command user artifact unpack image cpu memory disk replicas schedule time_zone timeout singleton when_cut_off stay uses
    wait_for dns host_aliases on_secret_change pool failure_domain spread spread_strict priority tenant max_unavailable on_drain`),
  afterMachineKeys: names(`
    network cloud_init environment labels ports files volumes init backup mounts health readiness restart stop constraints`),
  volume: names("name path driver location options from volume owner mode image size access max_pause max_loss replicate_every"),
  check: names("type command port path headers failures"),
};
