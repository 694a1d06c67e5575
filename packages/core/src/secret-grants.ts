/** Every reason for which an agent may have a secret. A noun whose agents need secrets adds one line. */
import { certificateGrant } from "./delivery/certificate/grant.ts";
import { memberSecretUsers } from "./member-secret-users.ts";
import { workloadGrant, type SecretGrant } from "./workloads/secret/grants.ts";
import { volumeJobGrant } from "./storage/job/grant.ts";

export const secretGrants: readonly SecretGrant[] = [
  // One a line.
  workloadGrant,
  certificateGrant,
  volumeJobGrant,
  memberSecretUsers,
];
