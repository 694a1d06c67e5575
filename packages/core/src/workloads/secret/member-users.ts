/** What members use secrets for themselves. It grants agents nothing, and keeps such a secret from being removed by mistake. */
import { chassisTable } from "../../fencing/chassis/state.ts";
import { fencings } from "../../fencing/levels/state.ts";
import type { Stored } from "../../kernel/world.ts";
import { oidcProviders } from "../../identity/login/provider.ts";
import { metricsExports } from "../../monitoring/metrics-export/state.ts";
import { receivers } from "../../monitoring/receiver/state.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import { secretStores } from "../secret-store/state.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { purposeOf } from "./names.ts";
import { acmeZones } from "../../delivery/certificate/state.ts";
import { feeds } from "../../delivery/discovery/state.ts";
import { referencesIn } from "../spec/secrets.ts";

export const memberSecretUsers: SecretGrant = {
  pathsFor: () => [],
  usersOf(world, path) {
    if (purposeOf(path) === undefined) return [];
    const naming = (kind: string, rows: Iterable<Stored>): readonly string[] =>
      [...rows].flatMap(({ id, row }) =>
        referencesIn([JSON.stringify(row)], null).some((one) => one.path === path) ? `${kind} ${id}` : [],
      );
    return [
      ...naming("feed", world.all(feeds)),
      ...naming("ACME zone", world.all(acmeZones)),
      ...naming("receiver", world.all(receivers)),
      ...naming("export", world.all(metricsExports)),
      ...naming("store", world.all(secretStores)),
      ...naming("OIDC", world.all(oidcProviders)),
      ...naming("git source", world.all(gitSources)),
      ...naming("chassis", world.all(chassisTable)),
      ...world.by(fencings, "secret", path).map(({ id }) => `the fencing of ${id}`),
    ];
  },
};
