import type { Domain } from "../kernel/domain.ts";
import { dashboard } from "./dashboard-login/dashboard.ts";
import { login, oidc } from "./login/login.ts";
import { operator } from "./operator/operator.ts";
import { trustRule } from "./pipeline/trust-rule.ts";
import { rotation, rotationReceipt } from "./rotation/rotation.ts";
import { signatureNoun, signersNoun } from "./signature/signature.ts";

export const identityDomain: Domain = {
  nouns: [operator, rotation, rotationReceipt, oidc, login, dashboard, signersNoun, signatureNoun, trustRule],
};
