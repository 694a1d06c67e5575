import { entrances } from "../ingress/state.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { certificates, isRouted, pathOf } from "./state.ts";

/** Lets the agents of entrances read the secrets of all host certificates, because every entrance serves every host. */
export const certificateGrant: SecretGrant = {
  pathsFor: (world, agent) =>
    world.get(entrances, agent) === undefined
      ? []
      : [...world.all(certificates)].filter(isRouted).map(({ row }) => pathOf(row.secret)),
  usersOf: (world, path) =>
    world
      .by(certificates, "secret", path)
      .filter(isRouted)
      .map(({ id }) => `the certificate of ${id}`),
};
