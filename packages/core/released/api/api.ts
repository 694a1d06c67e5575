export * from "../../src/api/api.ts";
export { logLinesMax } from "../../src/api/log-limit.ts";
export { auditLimitMax, eventsLimitMax, historyLimitMax } from "../../src/api/log-routes.ts";
