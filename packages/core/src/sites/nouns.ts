import type { DomainWithKinds } from "../maintenance/operation/kind.ts";
import { siteProfile } from "./profile/profile.ts";

export const sitesDomain: DomainWithKinds = { nouns: [siteProfile] };
