/** The noun `site-profile` (docs/internals/sites.md). */
import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { profileDeviation } from "./deviations.ts";
import { Adoption, SiteProfileAdopted } from "./events.ts";
import { profileRules } from "./plan.ts";
import { siteProfileRoutes } from "./routes.ts";
import { profileId, siteProfiles } from "./state.ts";

export const siteProfile = defineNoun({
  ...siteProfiles,
  events: [SiteProfileAdopted],
  commands: profileRules,
  evolve: (_row, { adoption }) => adoption,
  routes: [siteProfileRoutes],
  conditions: [profileDeviation],
  backup: {
    folder: "site-profile",
    v: 1,
    upcast: {},
    wanted: (row) => row,
    row: (wanted) => wanted as Adoption,
    // A restore would otherwise be a way back to an older version. Its signers may have changed since, so it needs an admin instead.
    restore: (id, now, wanted) =>
      now !== undefined || id !== profileId
        ? "a restore does not change a profile; see: aether site profile adopt --help"
        : decoded(Adoption, wanted, (adoption) => [SiteProfileAdopted.of(id, { adoption, isRestored: true })]),
  },
});
