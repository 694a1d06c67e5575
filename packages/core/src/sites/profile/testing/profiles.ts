/** Profiles for tests of what they do, without the signatures that an adoption needs. */
import type { DomainEvent } from "../../../kernel/event.ts";
import { SiteProfileAdopted } from "../events.ts";
import { readProfile } from "../file.ts";
import { profileId } from "../state.ts";

export const profileText = (body: string, version = 1): string => `name = "boxes"\nversion = ${version}\n${body}\n`;

export function adopted(body: string): DomainEvent {
  const text = profileText(body);
  const profile = readProfile("profile.toml", profileText(body));
  if ("faults" in profile) throw new Error(JSON.stringify(profile.faults));
  return SiteProfileAdopted.of(profileId, { adoption: { text, signatures: [], profile, by: "ops", at: 0 } });
}
