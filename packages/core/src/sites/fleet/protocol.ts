/** The path and the times by which sites report to a hub. */

/** On the hub's port for agents, which asks for no certificate. */
export const summaryPath = "/v1/sites/summary";

/** A site sends its summary this often, and at once when it has changed. */
export const heartbeatMs = 30_000;
/** Three heartbeats are missing. */
export const silentMs = 100_000;
/** A summary whose `hubTime` is older is no sign of life. */
export const freshMs = 60_000;
/** More than the clocks of a hub's members differ, and than a site's drifts between two answers. */
export const clockSlackMs = 10_000;
/** A site's health is unknown when its last file is older. */
export const fileValidMs = 24 * 3_600_000;
export const sitesMax = 10_000;

/** `now`: the hub's clock. `ca`: its CAs as PEM. `isStale`: send it again, by this clock. */
export interface HubAnswer {
  readonly now: number;
  readonly ca: string;
  readonly isStale: boolean;
}
