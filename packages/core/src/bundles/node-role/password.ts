/** The cluster's secret that a pull and a rollout give the launcher as `onramp-password`. Agents load this file. */
import { isRecord } from "../../kernel/json.ts";
import type { RoleIndex } from "../format/role-index.ts";

export const passwordPath = (role: string): string => `role-bundles/${role}/onramp-password`;

export const needsPassword = ({ components }: RoleIndex): boolean =>
  components.some(({ kind, settings }) => {
    const accounts: unknown = kind === "service_account" && isRecord(settings) ? settings["accounts"] : [];
    return kind === "aether_ops" || [accounts].flat().some((one) => isRecord(one) && one["password_from"] !== undefined);
  });
