import type { DockerSettings } from "@aether/core/internal/bundles/components/docker";
import type { Gatherer } from "./gatherer.ts";

export const gatherDocker: Gatherer = ({ docker }, context) => {
  if (docker === undefined) return Promise.resolve(undefined);
  const { id, codename } = context.target.os;
  // Both are only recommended by docker.io. From Debian 13 on the command is a package of its own, and on a kernel with AppArmor no
  // container starts without its parser.
  const hasOwnCommand = id === "debian" && !["bullseye", "bookworm"].includes(codename);
  context.needDebs(docker.packages ?? ["docker.io", "apparmor", ...(hasOwnCommand ? ["docker-cli"] : [])]);
  return Promise.resolve({ daemon: docker.daemon, users: docker.users } satisfies DockerSettings);
};
