/** What adopting a profile would change, or why the site refuses it. */
import { hash } from "node:crypto";
import { isRestricted, notAdmin } from "../../cluster/cluster/access.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { nothing, reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { matchesList } from "../../identity/signature/trust.ts";
import { flattenTable, writeTable } from "../../metal/fleet-file/write.ts";
import { AdoptSiteProfile } from "./commands.ts";
import { findDeviations, findMissingBonds } from "./deviations.ts";
import { SiteProfileAdopted, type Adoption } from "./events.ts";
import { digestOfProfile, plainProfile, profileFile, readProfile, type EdgeProfile } from "./file.ts";
import type { ProfilePlan } from "./routes.ts";
import { checkSigners } from "./signers.ts";
import { profileId, siteProfiles } from "./state.ts";
import { isShared } from "../../workloads/spec/storage.ts";

type Signed = Pick<Adoption, "text" | "signatures">;

/** `lacks`: what the nodes have answered that they lack, of {@link needsOf}. */
export function planAdoption(
  world: World,
  signed: Signed,
  lacks: readonly string[],
  now: number,
): { readonly profile: EdgeProfile; readonly plan: ProfilePlan } | Rejection {
  const profile = readProfile("the profile", signed.text);
  const before = world.get(siteProfiles, profileId)?.row;
  if ("faults" in profile) {
    const [fault] = profile.faults;
    return reject("invalid", `line ${fault?.line} of the profile: ${fault?.message}`, fault?.hint);
  }
  const signedBy = checkSigners(world, signed, now);
  if ("rejected" in signedBy) return signedBy;
  const isAdopted = before?.text === plainProfile(signed.text);
  const refusal = isAdopted ? null : siteRefusal(world, profile, before?.profile, lacks);
  if (refusal !== null) return refusal;
  const digest = hash("sha256", `${digestOfProfile(before?.text ?? "")} ${digestOfProfile(signed.text)}`).slice(0, 16);
  const changes = compareProfiles(before?.profile, profile);
  const deviations = findDeviations(world, profile);
  return { profile, plan: { name: profile.name, version: profile.version, digest, signedBy, isAdopted, changes, deviations } };
}

function siteRefusal(
  world: World,
  profile: EdgeProfile,
  before: EdgeProfile | undefined,
  lacks: readonly string[],
): Rejection | null {
  const site = theCluster(world)?.row.name ?? "";
  const { name, version, sites } = profile;
  if (sites !== undefined && !matchesList(site, sites.join(",")))
    return reject("conflict", `profile ${name} is not for ${site}, but for ${sites.join(", ")}`, "check --context");
  // An old file keeps its signatures for ever. The name does not count, or another profile's old version would be a way back.
  if (before !== undefined && version <= before.version) {
    const message = `${site} has version ${before.version} of ${before.name}, and takes only a higher one than that, not ${version}`;
    return reject("conflict", message, `to go back, sign the earlier content again as version ${before.version + 1}`);
  }
  const missing = [...lacks, ...findMissingBonds(world, profile)];
  if (missing.length === 0) return null;
  const hint = "give the nodes what they lack, or drain one that is away: aether node drain NODE";
  return reject("conflict", `${site} lacks what profile ${name} needs: ${missing.slice(0, 5).join("; ")}`, hint);
}

/** What only the nodes can tell, as the needs of a bid. Shared storage cannot be probed without a location. */
export const needsOf = ({ topology, storage }: EdgeProfile): readonly string[] => [
  ...(topology.runtimes ?? []),
  ...(storage.drivers ?? []).flatMap((driver) => (isShared(driver) ? [] : `driver:${driver}`)),
];

/** By the keys as a file writes them, with values in TOML. */
function compareProfiles(before: EdgeProfile | undefined, after: EdgeProfile): ProfilePlan["changes"] {
  const flatten = (profile: EdgeProfile | undefined) =>
    new Map([...flattenTable(profile === undefined ? {} : writeTable(profileFile, profile, true))].filter(([, v]) => v !== "{}"));
  const from = flatten(before);
  const to = flatten(after);
  return [...new Set([...to.keys(), ...from.keys()])].flatMap((key) =>
    from.get(key) === to.get(key) ? [] : { key, from: from.get(key) ?? null, to: to.get(key) ?? null },
  );
}

export const profileRules = [
  AdoptSiteProfile.decidedBy((world, { text, signatures, digest }, { actor: { name: by }, at }) => {
    const planned = planAdoption(world, { text, signatures }, [], at);
    if ("rejected" in planned) return planned;
    const { profile, plan } = planned;
    const before = world.get(siteProfiles, profileId)?.row;
    // Signers also sign profiles for other kinds of site, which may have no gates.
    if (before !== undefined && before.profile.name !== profile.name && isRestricted(world, by))
      return notAdmin(world, by, `replace profile ${before.profile.name} with ${profile.name}`);
    // The same text with other signatures is how a profile outlives its signer's key.
    if (plan.isAdopted && before?.signatures.join() === signatures.join()) return nothing;
    if (!plan.isAdopted && digest !== plan.digest)
      return reject("stale", `the plan has changed: its digest is ${plan.digest}, not ${digest}`, "read the plan again");
    return {
      events: [SiteProfileAdopted.of(profileId, { adoption: { text: plainProfile(text), signatures, profile, by, at } })],
    };
  }),
];
