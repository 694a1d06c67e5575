/** The keys and sections of a workload file that only a container has. */
import * as Schema from "effect/Schema";
import { key } from "../../config/toml/keys.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { Capability, DevicePath, DroppedCapability, HostName, PeerGroup, SysctlValue } from "../spec/container.ts";
import * as is from "./values.ts";

const capabilities = (item: Schema.Codec<string>) =>
  is.value(listOf(item, 48), "a list of capabilities, in capitals and without CAP_");
const device = is.value(DevicePath, "a path below /dev, without colons");
const inContainer = "An absolute path in the container.";

export const containerKeys = {
  args: key(
    is.referring(is.value(listOf(text(16_384), 256), "a list of at most 256 texts")),
    '["--port", "8000"]',
    "the image's `CMD`",
    "Arguments for the image's `ENTRYPOINT`. Not together with `command`.",
  ),
  working_dir: key(is.path, '"/srv/app"', "the image's own", "Where it starts. The folder must exist."),
  read_only_root: key(is.truth, "true", "`false`", "It can write only to volumes, mounts, tmpfs, /tmp, /var/tmp and /run."),
  capabilities: key(capabilities(Capability), '["NET_ADMIN"]', "the usual ones", "Further capabilities of Linux."),
  drop_capabilities: key(capabilities(DroppedCapability), '["ALL"]', "none", "Taken away before `capabilities` are added."),
  sysctls: key(
    is.textTable(SysctlValue, "a table of numbers and words, with its names in quotes"),
    '{ "net.core.somaxconn" = 1024 }',
    "none",
    "Kernel settings of its own network and IPC namespaces.",
  ),
  require_volumes: key(
    is.truth,
    "true",
    "`false`",
    "It does not start if its image declares a `VOLUME` at which nothing is mounted, and whose data a restart would lose.",
  ),
  peer_group: key(
    is.value(PeerGroup, "up to 63 small letters, digits and -"),
    '"shop"',
    "none",
    "It reaches the services of this [group](../guides/delivery/names.md#peer-groups) by name, also those that join later.",
  ),
  peer_names: key(
    is.value(listOf(HostName, 16), "a list of at most 16 host names"),
    '["db", "shop_db"]',
    "none",
    "Further names by which its group finds it.",
  ),
};

export const containerSections = {
  build: {
    doc: "In place of `image`: your computer [builds the image](../guides/workloads/containers.md#build-an-image), and uploads it.",
    keys: {
      context: key(is.location, '"./web"', null, "The folder to build."),
      dockerfile: key(is.location, '"Dockerfile.prod"', "the engine's default", "Relative to `context`."),
      target: key(is.location, '"runtime"', "the last", "The stage to build."),
      platform: key(is.location, '"linux/amd64"', "your computer's", "That of the nodes."),
      args: key(is.variables, '{ VERSION = "1.4" }', "none", "Values for the Dockerfile's `ARG`."),
    },
  },
  assets: {
    doc: "Files and folders that are uploaded as artifacts, and shown read-only in a container. Their content is not interpreted.",
    entriesMax: 16,
    keys: {
      source: key(is.location, '"./html"', null, "A file or folder on your computer, or an artifact."),
      path: key(is.path, '"/usr/share/nginx/html"', null, inContainer),
      mode: key(is.mode, '"755"', '`"644"`', "The permissions of a single file."),
    },
  },
  tmpfs: {
    doc: "Folders of a container in memory, empty at each start. What they hold counts against `memory`.",
    entriesMax: 16,
    keys: {
      path: key(is.path, '"/dev/shm"', null, inContainer),
      size: key(is.size(1), '"64MiB"', "as `memory`", "The most that it holds."),
    },
  },
  devices: {
    doc: "Devices of the node, shown in a container. Only nodes that have the device bid.",
    entriesMax: 16,
    keys: {
      source: key(device, '"/dev/net/tun"', null, "A device, or a folder of devices such as /dev/dri."),
      path: key(device, '"/dev/zigbee"', "as `source`", "In the container."),
      read_only: key(is.truth, "true", "`false`", "Refuses writes."),
    },
  },
};
