/** Every reason for which an agent may have a secret. A noun whose agents need secrets adds one line. */
import { certificateGrant } from "./certificate/grant.ts";
import { memberSecretUsers } from "./member-secret-users.ts";
import { workloadGrant, type SecretGrant } from "./secret/grants.ts";
import { volumeJobGrant } from "./volume-job/grant.ts";

export const secretGrants: readonly SecretGrant[] = [
  // One a line.
  workloadGrant,
  certificateGrant,
  volumeJobGrant,
  memberSecretUsers,
];
