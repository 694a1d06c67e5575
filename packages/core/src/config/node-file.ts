/** The daemon's configuration: JSON from `aetherd --config FILE` or the environment AETHER_NODE_CONFIG. */
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { formatIssues } from "../kernel/define.ts";
import { Address, between, ClusterId, ClusterName, matching, MemberId, NodeName } from "../kernel/fields.ts";
import { parseJson } from "../kernel/json.ts";
import { backupDefaults, backupRanges, remoteCaGrammar, remoteGrammar, remoteUserGrammar } from "./backup-settings.ts";
import { orDefault } from "./cluster-values.ts";
import { keepDefault, keepRange, raftDefaults, raftRanges, timingFault } from "./raft-timing.ts";

const PeerAddress = Schema.Struct({ name: NodeName, member: MemberId, address: Address });
const seedsMax = 64;

const Pem = matching(/^(?:file:.+|-----BEGIN [\s\S]+)$/, 'PEM text, or "file:" and the path of a PEM file');
const Path = matching(/^[^\0]{1,4096}$/, "a path");
const Host = matching(/^[^\s/]{1,253}$/, "an IP address or a host name to listen on");
const ranged = ([low, high]: readonly [number, number], value: number) => orDefault(between(low, high), value);

const Raft = Schema.Struct({
  tickMs: ranged(raftRanges.tickMs, raftDefaults.tickMs),
  electionTicks: ranged(raftRanges.electionTicks, raftDefaults.electionTicks),
  heartbeatTicks: ranged(raftRanges.heartbeatTicks, raftDefaults.heartbeatTicks),
}).check(
  Schema.makeFilter((timing) => {
    const fault = timingFault(timing);
    return fault === null ? undefined : { path: ["electionTicks"], issue: `Expected ${fault}` };
  }),
);

const Backup = Schema.Struct({
  enabled: orDefault(Schema.Boolean, backupDefaults.enabled),
  intervalMs: ranged(backupRanges.intervalMs, backupDefaults.intervalMs),
  debounceMs: ranged(backupRanges.debounceMs, backupDefaults.debounceMs),
  path: orDefault(Schema.NullOr(Path), backupDefaults.path),
  remote: orDefault(Schema.NullOr(matching(remoteGrammar.pattern, remoteGrammar.expected)), backupDefaults.remote),
  remoteUser: orDefault(matching(remoteUserGrammar.pattern, remoteUserGrammar.expected), backupDefaults.remoteUser),
  remoteCa: orDefault(Schema.NullOr(matching(remoteCaGrammar.pattern, remoteCaGrammar.expected)), backupDefaults.remoteCa),
  /** The token itself is in no configuration. */
  remoteToken: orDefault(Schema.NullOr(matching(/^file:.+$/s, '"file:" and the path of the token\'s file')), null),
  keep: ranged(backupRanges.keep, backupDefaults.keep),
});

const SecretFile = matching(/^file:.+$/s, '"file:" and the path of a file that only the daemon may read');
/** What a member of a cluster in a cloud needs in order to make and end machines. */
const ProvisioningSettings = Schema.Struct({
  clusterSecret: SecretFile,
  /** A JSON object of environment variables, e.g. HCLOUD_TOKEN; null where the machine's own identity is enough. */
  providerEnv: orDefault(Schema.NullOr(SecretFile), null),
});

/** What the throw-away cluster of a backup's drill tests: that the desired state comes back, or that the volumes do. */
export const DrillStage = Schema.Literals(["state", "volumes"]);
export type DrillStage = typeof DrillStage.Type;

export const NodeFile = Schema.Struct({
  cluster: Schema.Struct({ id: ClusterId, name: ClusterName }),
  /** `member`: the number that this node was given at first. If its data folder has been replaced since, it runs under another number. */
  node: Schema.Struct({ name: NodeName, member: MemberId }),
  listen: Schema.Struct({ host: Host, port: between(1, 65_535) }),
  /** Where others reach this node. */
  advertise: Address,
  dataDir: Path,
  /** The members to contact first; may include this node itself. */
  seeds: Schema.Array(PeerAddress).check(Schema.isMaxLength(seedsMax, { expected: `at most ${seedsMax} seeds` })),
  /** Where this node dials instead of an address that a member advertises: behind NAT, or through a proxy. */
  routes: orDefault(Schema.Record(Address, Address).check(Schema.isMaxProperties(seedsMax)), {}),
  /** Written only by a person, and wins over `routes` and the cluster's configuration: it repairs a route while there is no quorum. */
  routeOverrides: Schema.optionalKey(Schema.Record(Address, Address).check(Schema.isMaxProperties(seedsMax))),
  tls: Schema.Struct({ ca: Pem, certificate: Pem, key: Pem }),
  raft: orDefault(Raft, {}),
  history: orDefault(Schema.Struct({ keep: ranged(keepRange, keepDefault) }), {}),
  backup: orDefault(Backup, {}),
  fleet: orDefault(Schema.NullOr(ProvisioningSettings), null),
  /** Only in the throw-away cluster of a drill, whose member leaves controllers out. */
  drill: Schema.optionalKey(DrillStage),
});
export type NodeFile = typeof NodeFile.Type;

export type NodeFileParsed = { readonly ok: NodeFile } | { readonly errors: readonly string[] };

const decode = Schema.decodeUnknownResult(NodeFile, { errors: "all", onExcessProperty: "error" });

/** All faults at once, each naming its field and what is expected there. No value is repeated: one of them is a private key. */
export function parseNodeFile(text: string): NodeFileParsed {
  const input = parseJson(text);
  if (input === undefined) return { errors: ["the text is not JSON"] };
  const result = decode(input);
  return Result.isSuccess(result) ? { ok: result.success } : { errors: formatIssues(result.failure.issue) };
}
