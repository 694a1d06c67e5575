import type { DomainWithKinds } from "../maintenance/operation/kind.ts";

export const sitesDomain: DomainWithKinds = { nouns: [] };
