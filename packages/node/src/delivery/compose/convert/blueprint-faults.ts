/** The user has written no blueprint, so its faults are told at the key of the Compose file that they come from. */
import type { ConfigError } from "@aether/core/internal/config/toml/file";
import type { Project } from "../read/project.ts";
import { child, entriesOf, isTable, type Node, type Place } from "../read/tree.ts";
import type { Note } from "./conversion.ts";

/** For the keys of a blueprint's service that Compose names otherwise. The first that the service has counts. */
const composeKeys = new Map(
  Object.entries({
    args: ["command"],
    command: ["entrypoint"],
    instances: ["deploy.replicas", "scale"],
    cpu: ["cpus", "deploy.resources"],
    cpu_limit: ["cpus", "deploy.resources"],
    memory: ["mem_reservation", "mem_limit", "deploy.resources"],
    memory_limit: ["mem_limit", "deploy.resources"],
    ports: ["ports", "expose"],
    routes: ["labels", "ports"],
    readiness: ["healthcheck"],
    restart: ["deploy.restart_policy", "restart"],
    stop: ["stop_grace_period", "stop_signal"],
    capabilities: ["cap_add"],
    drop_capabilities: ["cap_drop"],
    files: ["secrets", "configs", "volumes"],
    assets: ["volumes", "configs"],
    mounts: ["volumes"],
    volume_mounts: ["volumes"],
    tmpfs: ["tmpfs", "shm_size", "volumes"],
    uses: ["depends_on", "links"],
    wait_for: ["depends_on"],
    host_aliases: ["links"],
    peer_names: ["container_name", "hostname", "networks"],
    groups: ["group_add"],
    cdi_devices: ["gpus", "deploy.resources.reservations.devices", "devices"],
    network_of: ["network_mode"],
    share_network: ["deploy", "scale"],
    host_network: ["network_mode"],
  }),
);

/** A remedy that shows the keys or tables of a blueprint. */
const showsToml = /\w = |\[\[?[a-z_.]+\]|blueprint/;

/** `origin` is the place of the service, or of the project. */
export function restateFault({ key, message, expected }: ConfigError, origin: Place, project: Project): Omit<Note, "kind"> {
  const [list, , field = ""] = key.split(".");
  const service = [...project.services.values()].find(({ place }) => place === origin);
  // A volume's own keys are copied into the services that mount it.
  const ofVolumes = [list, field].includes("volumes") ? [...entriesOf(child(project.root, "volumes")).values()] : [];
  const [ofVolume, ofOther] = ofVolumes.flatMap((volume) => findAt(volume, `x-aether.${key.split(".").at(-1)}`) ?? []);
  const written = [`x-aether.${field}`, ...(composeKeys.get(field) ?? [field])].flatMap((path) => findAt(service, path) ?? []);
  const place = ((ofOther === undefined ? ofVolume : undefined) ?? written[0])?.place ?? origin;
  const isUsable = place.key.includes("x-aether") || !showsToml.test(expected);
  return {
    ...place,
    message: `${place.key || "the project"}: ${message.replaceAll("blueprint", "project")}`,
    remedy: isUsable ? expected : "change that; docs/guides/delivery/compose-keys.md says what each key becomes",
  };
}

const findAt = (top: Node | undefined, path: string): Node | undefined =>
  path.split(".").reduce((node, key) => (isTable(node) ? child(node, key) : undefined), top);
