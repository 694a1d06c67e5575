/** The limits of an entrance, which both proxies keep to. It loads no Schema, so agents and proxies stay small. */
import type { EntranceSettings } from "./settings.ts";

export const defaultLimits = {
  /** The most bytes in a request's target and header lines, or in a response's header lines. */
  headerBytes: 32_768,
  connectMs: 2_000,
  headerMs: 30_000,
  keepAliveMs: 65_000,
  queueMs: 30_000,
  silenceMs: 300_000,
  tunnelMs: 3_600_000,
};
export type Limits = Readonly<typeof defaultLimits>;

export const headerLinesMax = 256;

export const limitsOf = ({ limits }: Pick<EntranceSettings, "limits">): Limits => ({ ...defaultLimits, ...limits });
