import type { DomainWithKinds } from "../maintenance/operation/kind.ts";
import { vmMigration } from "./vm/kind.ts";
import { migration } from "./vm/nouns.ts";
import { volumeMigration } from "./volume/kind.ts";
import { volumeMigrationNoun } from "./volume/nouns.ts";
import { diskMove } from "./disk/request.ts";

export const migrationDomain: DomainWithKinds = {
  nouns: [migration, volumeMigrationNoun],
  operationKinds: [vmMigration, volumeMigration, diskMove],
};
