import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { hex } from "../../kernel/fields.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { reject } from "../../kernel/command.ts";
import { nextOpening } from "../../metal/pace/windows.ts";
import { fileKeyOf } from "../../metal/objects/keys.ts";
import { findAdoptedDeviations } from "./deviations.ts";
import { signedProfileFields } from "./events.ts";
import { digestOfProfile } from "./file.ts";
import { gatedEntries, riskClasses } from "./risk-classes.ts";
import { profileId, profileOf, riskClassOf, siteProfiles } from "./state.ts";

/** `key` is the profile's. */
const Deviations = Schema.Array(Struct({ key: Text, text: Text }));

const ProfilePlan = named(
  "SiteProfilePlan",
  Struct({
    name: Text,
    version: Count,
    /** Of the adopted profile and this one. An adoption must name it. */
    digest: Text,
    signedBy: Schema.Array(Text),
    isAdopted: Schema.Boolean,
    /** Values are TOML. Null: the key is left out. */
    changes: Schema.Array(Struct({ key: Text, from: NullOr(Text), to: NullOr(Text) })),
    /** Those that the site would have. */
    deviations: Deviations,
  }),
);
export type ProfilePlan = typeof ProfilePlan.Type;

export const siteProfileRoutes = routeGroup("siteProfile", "This site's EdgeProfile, and who may start which operation.", {
  get: route({
    method: "GET",
    path: "/v1/site/profile",
    roles: readers,
    summary: "The adopted profile, and how the site deviates from it",
    query: consistency,
    success: named(
      "SiteProfile",
      Struct({ name: Text, version: Count, digest: Text, by: Text, at: Count, text: Text, deviations: Deviations }),
    ),
    read(world, { now }) {
      const row = world.get(siteProfiles, profileId)?.row;
      if (row === undefined) return reject("not_found", "this site has no profile", "see: aether site profile adopt --help");
      const { profile, text, by, at } = row;
      const deviations = findAdoptedDeviations(world, row, now);
      return { name: profile.name, version: profile.version, digest: digestOfProfile(text), by, at, text, deviations };
    },
  }),
  plan: route({
    method: "POST",
    path: "/v1/site/profile/plan",
    roles: ["operator"],
    summary: "What adopting this signed profile would change, or why the site refuses it",
    payload: Struct(signedProfileFields),
    success: ProfilePlan,
  }),
  adopt: route({
    method: "PUT",
    path: "/v1/site/profile",
    roles: ["operator"],
    summary: "Adopt a signed profile, by the digest of its plan",
    payload: Struct({ ...signedProfileFields, digest: hex(16, 16) }),
    success: Written,
  }),
  gates: route({
    method: "GET",
    path: "/v1/site/gates",
    roles: readers,
    tenants: "own",
    summary: "The risk class of each operation, and the site's windows",
    query: consistency,
    success: named(
      "SiteGates",
      Struct({
        operations: Schema.Array(Struct({ name: Text, title: Text, class: Schema.Literals(riskClasses) })),
        windows: Schema.Array(Text),
        isOpen: Schema.Boolean,
        /** Null while one is open, or if there is none. */
        opensAt: NullOr(Count),
      }),
    ),
    read(world, { now }) {
      const windows = profileOf(world)?.operations.windows ?? [];
      const opensAt = nextOpening(windows, now);
      return {
        operations: gatedEntries.map(([name, { title, needsTwoPeople }]) => {
          const given = riskClassOf(world, name);
          return { name: fileKeyOf(name), title, class: needsTwoPeople && given === "operator" ? "two-people" : given } as const;
        }),
        windows,
        isOpen: windows.length > 0 && opensAt <= now,
        opensAt: opensAt > now ? opensAt : null,
      };
    },
  }),
});
