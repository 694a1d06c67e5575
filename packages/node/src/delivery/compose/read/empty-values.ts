/**
 * `runtime: ${RUNTIME:-}` is how a project makes a key optional: Compose takes an empty text for none. It does so only for keys whose value
 * is a text. An empty number, size, time or switch is a fault, and an empty command or variable has a meaning.
 */
import { merge } from "./merge.ts";
import { ComposeFault, type Node } from "./tree.ts";

const oneOf = (...groups: readonly string[]): string => `(?:${groups.join(" ").replaceAll(".", "\\.").replaceAll(" ", "|")})`;

const textOfService = oneOf(
  "image platform hostname domainname mac_address user working_dir restart stop_signal dns cpuset cgroup_parent",
  "runtime isolation ipc pid uts userns_mode network_mode logging.driver",
  "deploy.mode deploy.endpoint_mode deploy.restart_policy.condition",
  "build.context build.dockerfile build.dockerfile_inline build.target build.network",
  "ports.protocol ports.published ports.mode volumes.source volumes.volume.subpath devices.target",
  "secrets.target secrets.uid secrets.gid configs.target configs.uid configs.gid",
);

/** Both match the keys of places, in which an item of a list has the key of its list. */
const dropped = new RegExp(`^${textOfService}$|^networks\\..+\\.(?:ipv4|ipv6|mac)_address$|^(?:name|driver)$`);
/** Aether would take these for "every address" and for 0. */
const refused = /^(?:ports\.host_ip|ulimits\..+)$/;

/** `entry`: a service, volume, network, secret or config, as it is written. */
export function withoutEmptyValues(entry: Node): Node {
  const visit = (node: Node): Node => {
    const { place, value } = node;
    // A merge removes what is reset, but it does not look into lists.
    if (Array.isArray(value)) return { ...node, value: value.flatMap((item) => merge(undefined, visit(item)) ?? []) };
    if (value instanceof Map) return { ...node, value: new Map(Array.from(value, ([name, field]) => [name, visit(field)])) };
    if (value !== "") return node;
    const key = place.key.slice(entry.place.key.length + 1);
    if (refused.test(key)) throw new ComposeFault(place, `${place.key} is empty`, "give it a value, or remove it");
    // As in Compose, it also removes the value that an earlier file has.
    return dropped.test(key) ? { place, value: null, tag: "!reset" } : node;
  };
  return visit(entry);
}
