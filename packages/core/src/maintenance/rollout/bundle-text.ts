/** How a role bundle is named to people. Without Schemas, because agents load it. */
import { shortDigest } from "../../workloads/artifact/names.ts";

/** "gnb:1.2.0", which commands take as well. */
export const bundleText = ({ role, version }: { readonly role: string; readonly version: string }): string =>
  `${role}:${version}`;
export const bundleLabel = (id: string, bundle: Parameters<typeof bundleText>[0] | undefined): string =>
  bundle === undefined ? shortDigest(id) : bundleText(bundle);
