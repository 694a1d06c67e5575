/** The form of a release's id: its version, and optionally its build. */

export const releaseIdPattern = /^\d{1,6}\.\d{1,6}\.\d{1,6}(?:-[0-9A-Za-z.-]{1,40})?(?:\+[0-9a-f]{12})?$/;

export const isReleaseId = (value: unknown): value is string => typeof value === "string" && releaseIdPattern.test(value);
