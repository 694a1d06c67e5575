/**
 * The settings of the component `aether_ops`: the daemon of aether-ops-bootstrap's specs, and the inventory of Aether OnRamp. Its files are
 * `aether-ops` and `aether-ops.service` with the daemon, and `hosts.ini` with OnRamp, whose other files are in the component `files`.
 */
import { record } from "../format/shape.ts";
import { accountName } from "./service-account.ts";

export const onrampFolder = "/var/lib/aether-ops/aether-onramp";
export const daemonAccount = "aether-ops";

export const aetherOpsSettings = record({
  /** The user as whom OnRamp's playbooks log in. */
  onrampUser: accountName,
});
