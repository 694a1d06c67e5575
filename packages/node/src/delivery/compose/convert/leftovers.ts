import { entriesOf, isTable, textAt, type Node } from "../read/tree.ts";

/**
 * What to tell of a key that the conversion does not take. It is refused if the service could not work without it, or could lose data.
 * Each entry is PREFIX.KEY, several with spaces between them; PREFIX.* stands for all other keys of that mapping.
 */
const refused: Readonly<Record<string, string>> = {
  "service.pid service.ipc service.uts service.cgroup service.userns_mode":
    "a container shares no namespace but a network; run it as a process",
  "service.volumes_from": "name the volumes in each service",
  "service.runtime service.isolation service.credential_spec":
    "nodes run Linux containers with their engine's own runtime; for a GPU write gpus: all",
  "service.use_api_socket": "add /var/run/docker.sock:/var/run/docker.sock to its volumes",
  "service.provider service.models top.models": "run it as a service with an image",
  "service.post_start service.pre_stop": "do that in the image's entrypoint",
  "build.dockerfile_inline": "put it into a file",
  "build.secrets build.ssh build.additional_contexts": "build and push the image yourself, and name it in image",
  "mount-volume.subpath": "give each folder a volume of its own",
  "volume.driver volume.driver_opts":
    "say where its data is with x-aether: {driver: nfs, location: SERVER:/EXPORT}, or x-aether: {volume: NAME}",
  "config.external": "give it a file or content",
};

const leftOut: Readonly<Record<string, string>> = {
  "service.domainname": "write the whole name as hostname",
  "service.hostname": "others find it by its hostname, but it sees its instance's name",
  "service.labels deploy.labels service.label_file service.annotations":
    "only the hosts in Traefik's and Caddy's labels count; for another proxy write x-aether: {routes: [{host: NAME}]}",
  "service.logging": "read its output with: aether logs SERVICE",
  "service.tty service.stdin_open": "its input is empty; for a terminal: aether exec SERVICE",
  "service.init": "its command is process 1; put an init such as tini into the image",
  "service.dns service.dns_opt service.dns_search service.extra_hosts service.external_links":
    "it asks the cluster's resolver, then the node's: put the names into DNS",
  "service.pids_limit limits.pids": "it has at most 8192 processes",
  "service.memswap_limit service.mem_swappiness service.oom_kill_disable service.oom_score_adj reservations.*":
    "it has no swap, and goes last while it keeps to its mem_reservation",
  "service.cpu_count service.cpu_percent service.cpu_shares service.cpu_period service.cpu_quota": "write cpus",
  "service.cpuset service.cpu_rt_runtime service.cpu_rt_period service.blkio_config service.cgroup_parent service.storage_opt":
    "the node's agent owns its cgroup and storage",
  "service.device_cgroup_rules": "name each device in devices",
  "service.mac_address network-use.*": "a container has no fixed address: others must use the service's name",
  "service.healthcheck service.ports service.expose service.restart service.scale service.network_mode":
    "a job runs to its end once, and serves nobody",
  "deploy.placement": "write x-aether: {constraints: {labels: {KEY: VALUE}}}",
  "deploy.update_config deploy.rollback_config": "write x-aether: {deployment: {strategy: rolling}}",
  "deploy.* restart_policy.* resources.* limits.*": "docs/reference/blueprint-toml.md has the keys for x-aether",
  "build.*": "if the image needs it, build and push the image yourself, and name it in image",
  "depends_on.*": "a service is not restarted with another; its address stays the same",
  "network.*": "a network only says which services reach each other; the cluster chooses their addresses",
  "healthcheck.* port.* mount.* mount-bind.* mount-volume.* mount-tmpfs.* volume.* secret.* config.* env_file.* device.*":
    "Aether has no such setting",
  "granted.*": "the file belongs to the image's user",
};

/** These steer Docker's own tools or only Swarm, or only describe. Each deployment asks the registry, whatever `pull_policy` says. */
const withoutEffect = new Set(
  [
    "service.develop service.attach service.pull_policy service.pull_refresh_after healthcheck.start_interval",
    "restart_policy.window deploy.endpoint_mode",
    "port.name port.app_protocol mount.consistency volume.labels network.labels build.cache_from build.cache_to",
  ].flatMap((keys) => keys.split(" ")),
);

/** Whether a service runs the same without this key. */
export function isUnnoticed(prefix: string, key: string, entry: Node): boolean {
  const { value } = entry;
  if (value === null || value === false || withoutEffect.has(`${prefix}.${key}`)) return true;
  if (explainLeftover(prefix, key) === undefined) return false;
  if (Array.isArray(value)) return value.length === 0;
  if (!isTable(entry)) return false;
  // These drivers only keep the output on the host, as a node does.
  if (key === "logging") return ["json-file", "local"].includes(textAt(entry, "driver") ?? "json-file");
  return entriesOf(entry).size === 0;
}

const byKey = new Map(
  [refused, leftOut].flatMap((table) =>
    Object.entries(table).flatMap(([keys, remedy]) =>
      keys.split(" ").map((key) => [key, { isRefused: table === refused, remedy }] as const),
    ),
  ),
);

/** Undefined: Compose has no such key either. */
export const explainLeftover = (prefix: string, key: string) => byKey.get(`${prefix}.${key}`) ?? byKey.get(`${prefix}.*`);

export const leftOutKeys = [...byKey].flatMap(([key, { isRefused }]) => (isRefused || key.endsWith("*") ? [] : key));

/** For suggestions. */
export const serviceKeys = [
  ..."image build command entrypoint environment env_file volumes depends_on networks secrets configs deploy working_dir container_name".split(
    " ",
  ),
  "privileged",
  "mem_reservation",
  "ulimits",
  "group_add",
  "security_opt",
  "gpus",
  "pull_policy",
  ...[...byKey.keys()].flatMap((key) => /^service\.(.*)/.exec(key)?.[1] ?? []),
];
