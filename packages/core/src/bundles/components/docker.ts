/** The settings of the component `docker`. Its packages are in the component `debs`. */
import { anything, dictionary, list, record, text, type TypeOf } from "../format/shape.ts";
import { accountName } from "./service-account.ts";

export const daemonKey = text(/^[a-z][a-z0-9-]*$/, "a key of daemon.json, such as log-driver", 64);
export const dockerUsers = list(accountName, { most: 64, unique: (name) => name });

export const dockerSettings = record({
  /** The content of /etc/docker/daemon.json. */
  daemon: dictionary(daemonKey, anything, 200),
  /** They join the group docker. */
  users: dockerUsers,
});
export type DockerSettings = TypeOf<typeof dockerSettings>;
