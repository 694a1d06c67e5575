/** What a container asks of its node beyond the usual. Agents load this file, so it imports nothing of Effect. */
import { isExtraCapability } from "../../identity/admin/host-access.ts";
import type { Template } from "./spec.ts";

export const extraCapabilities = ({ container }: Pick<Template, "container">): readonly string[] =>
  (container?.capabilities ?? []).filter(isExtraCapability);

export const devicePaths = ({ container }: Pick<Template, "container">): readonly string[] =>
  (container?.devices ?? []).map(({ source }) => source);
