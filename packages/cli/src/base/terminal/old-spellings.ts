/**
 * What released versions called the commands and groups that have another name today. Scripts hold these words, so they are accepted
 * for ever, and no line is ever removed here. Help and completion leave them out. Old names of flags stand at the flag, as `aliases`.
 */
import type { CommandSpec, Group } from "./command.ts";

type Rename = readonly [old: string, now: string];

const below = (old: string, now: string, verbs: string): readonly Rename[] =>
  verbs.split(" ").map((verb) => [`${old} ${verb}`, `${now} ${verb}`]);
const declared = ["class", "profile", "disk-policy", "network"];

const commandRenames: readonly Rename[] = [
  ["alerts", "alert list"],
  ...below("alerts", "alert", "list show ack history"),
  ["alerts silence", "alert silence add"],
  ["alerts silences", "alert silence list"],
  ["alerts unsilence", "alert silence remove"],
  ["alerts test", "alert receiver test"],
  ...below("alerts rule", "alert rule", "list set remove"),
  ...below("alerts receiver", "alert receiver", "list set pause resume remove"),
  ...below("thresholds", "alert threshold", "list set"),
  ["thresholds unset", "alert threshold remove"],
  ["apps", "app list"],
  ["apps remove", "app remove"],
  ...below("deploy", "app", "status promote complete pause resume history"),
  ...below("deploy", "app deployment", "list show"),
  ["deploy rollback", "app cancel"],
  ["rollback", "app rollback"],
  ["scale", "app scale"],
  ["scaling", "app autoscale"],
  ["routes list", "ingress route list"],
  ...below("entrance", "ingress", "list open close"),
  ...below("tls", "ingress tls", "list acme renew ca"),
  ...declared.flatMap((noun) => below(noun, `fleet ${noun}`, "list show")),
  ...below("enrollment", "fleet enrollment", "list explain"),
  ...below("settings", "setting", "list set remove"),
  ["settings get", "setting show"],
  ["top", "workload top"],
  ["rebalance", "workload rebalance"],
  ["auction show", "workload auction show"],
  ["volume backup", "volume backup create"],
  ["volume backups", "volume backup list"],
  ["volume verify", "volume backup verify"],
  ["volume snapshot", "volume snapshot create"],
  ["volume jobs", "volume job list"],
  ["volume cancel", "volume job cancel"],
  ["dashboard sessions", "dashboard session list"],
  ["dashboard revoke", "dashboard session revoke"],
  ["inventory", "node inventory"],
  ["reboot start", "node reboot"],
  ["fence", "fence start"],
  ["backup trigger", "backup create"],
  ["artifact delete", "artifact remove"],
  ...below("oidc", "operator oidc", "set show check remove"),
  ["logout", "operator logout"],
  ["history", "cluster history"],
  ["audit verify", "cluster audit verify"],
  ...below("host", "cluster host", "list command clean"),
  ...below("otlp", "cluster otlp", "set show check remove"),
  ["cp", "workload cp"],
  ...below("chassis", "machine chassis", "set list show remove"),
  ...below("chassis vlan", "machine chassis vlan", "add remove"),
];

const groupRenames: readonly Rename[] = [
  ["alerts", "alert"],
  ...below("alerts", "alert", "rule receiver"),
  ["thresholds", "alert threshold"],
  ["apps", "app"],
  ["routes", "ingress route"],
  ["entrance", "ingress"],
  ["tls", "ingress tls"],
  ...["class", "profile", "disk-policy", "enrollment"].map((noun): Rename => [noun, `fleet ${noun}`]),
  ["settings", "setting"],
  ["auction", "workload auction"],
  ["reboot", "operation"],
  ["oidc", "operator oidc"],
  ...["audit", "host", "otlp"].map((group): Rename => [group, `cluster ${group}`]),
  ...["chassis", "chassis vlan"].map((group): Rename => [group, `machine ${group}`]),
];

function withAliases(renames: readonly Rename[]) {
  // Not by Map.groupBy: Node 18 and 20 load this before they hand over to a newer one.
  const byPath = new Map<string, string[][]>();
  for (const [old, now] of renames) byPath.set(now, [...(byPath.get(now) ?? []), old.split(" ")]);
  return <Named extends CommandSpec | Group>(named: Named): Named => {
    const aliases = byPath.get(named.path.join(" "));
    return aliases === undefined ? named : { ...named, aliases };
  };
}

export const addCommandAliases: (command: CommandSpec) => CommandSpec = withAliases(commandRenames);
export const addGroupAliases: (group: Group) => Group = withAliases(groupRenames);

/** Today's words for a released command: "deploy status" gives "app status". */
export const currentSpelling = (line: string): string => commandRenames.find(([old]) => old === line)?.[1] ?? line;

const formerNames = ["volume backup verify", "volume snapshot create", "volume snapshot list", "volume snapshot remove"];

/** Whether a release took this command's verb for the name of a volume. A line that names no other volume keeps that meaning. */
export const endsInFormerName = (path: readonly string[]): boolean => formerNames.includes(path.join(" "));
