/** The objects that say which machine becomes which node. */
import { labels } from "../../config/toml/keys.ts";
import { realMac, realSerial, realUuid } from "../hardware/identity.ts";
import {
  choice,
  defaulted,
  objectName,
  optional,
  required,
  spelled,
  table,
  tables,
  whole,
  withCheck,
  word,
  faultIf,
} from "./keys.ts";
import { ipAddress } from "./objects.ts";
import { condition, diskTraits, machineTraits, nicTraits } from "./traits.ts";

const assigning = {
  class: required(objectName, '"worker"', "The node's class."),
  pool: defaulted(objectName, "default", '"batch"', "The node's pool."),
  labels: defaulted(labels, {}, '{ rack = "r1" }', "The node's labels. They win over those of the class."),
  failureDomain: optional(objectName, '"room-2"', "Becomes the label `failure-domain`."),
  approval: defaulted(
    choice("manual", "automatic"),
    "manual",
    '"automatic"',
    "`automatic` installs without `aether machine approve`. Applying it records your consent to wipe.",
  ),
  disksWithData: defaulted(
    choice("ask", "wipe"),
    "ask",
    '"wipe"',
    "With `ask`, automatic approval stops at a machine where a disk to be wiped holds data.",
  ),
};

const counting = {
  count: defaulted(condition("number"), ">= 1", '">= 2"', "How many must match."),
  others: optional(condition("number"), "0", "How many may fail to match. With 0 all must match."),
};

const selector = table({
  ...machineTraits,
  disks: optional(
    tables(table({ ...diskTraits, ...counting }), 4),
    '[{ rotational = false, count = ">= 2" }]',
    "Each entry counts the disks that are not removable.",
  ),
  nics: optional(tables(table({ ...nicTraits, ...counting }), 4), '[{ switch = "tor-1" }]', "Each entry counts the NICs."),
});
export type MachineSelector = typeof selector.schema.Type;

const namePattern = word(
  /^(?=.{1,64}$)[a-z](?:[a-z0-9-]*\{(?:n(?::[1-9])?|serial|mac|uuid)\})+(?:[a-z0-9-]*[a-z0-9])?$/,
  "lower-case letters, digits and inner hyphens, a letter first, with {n}, {n:WIDTH}, {serial}, {mac} or {uuid}",
);

export const enrollmentRule = table({
  priority: defaulted(
    whole(0, 1_000),
    0,
    "10",
    "Of the rules that match, the highest wins. Two with the highest hold the machine.",
  ),
  match: defaulted(selector, {}, '{ vendor = "Supermicro" }', "A machine must meet all of it. Empty: every machine."),
  name: defaulted(
    namePattern,
    "node-{n}",
    '"worker-{n:2}"',
    "The node's name: {n} is a free number, {mac} the last 6 digits of the lowest MAC, {uuid} the UUID's last 8.",
  ),
  ...assigning,
});
export type EnrollmentRule = typeof enrollmentRule.schema.Type;

const fixedNodeKeys = table({
  uuid: optional(
    spelled(realUuid, "a UUID that is no vendor's placeholder"),
    '"4c4c4544-0042-3510-8052-b4c04f4d4e32"',
    "The machine's UUID.",
  ),
  serial: optional(spelled(realSerial, "a serial number that is no vendor's placeholder"), '"B5RMN42"', "Its serial number."),
  mac: optional(spelled(realMac, "the MAC address of a NIC"), '"3c:ec:ef:00:11:22"', "The address of one of its NICs."),
  address: optional(ipAddress, '"10.0.0.10"', "In the subnet of its profile's network, inside or outside of the range."),
  ...assigning,
});
export type FixedNode = typeof fixedNodeKeys.schema.Type;
export const fixedNode = withCheck(fixedNodeKeys, ({ uuid, serial, mac }) =>
  faultIf(
    (uuid ?? serial ?? mac) === undefined,
    [],
    "a fixed node needs uuid, serial or mac",
    "add one that `aether machine list` shows",
  ),
);
