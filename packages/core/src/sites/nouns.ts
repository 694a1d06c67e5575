import type { DomainWithKinds } from "../maintenance/operation/kind.ts";
import { siteProfile } from "./profile/profile.ts";
import { auditSink } from "./audit-sink/audit-sink.ts";
import { factsNoun } from "./facts/facts.ts";
import { siteStatusRoutes } from "./status/routes.ts";

export const sitesDomain: DomainWithKinds = { routes: [siteStatusRoutes], nouns: [factsNoun, auditSink, siteProfile] };
