/** A tenant's quotas of what it takes from the members: room for artifacts (artifact/quota.ts), and requests. */

export const defaultRequestsPerSecond = 200;
