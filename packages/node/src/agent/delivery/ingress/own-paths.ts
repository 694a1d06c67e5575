/** What a proxy answers by itself. */
import { defaultLimits, headerLinesMax, type Limits } from "@aether/core/internal/delivery/ingress/limits";

/** For load balancers. */
export const healthPath = "/.well-known/aether/entrance";
/** RFC 8555, 8.3. */
export const challengePath = "/.well-known/acme-challenge/";

export const passwordChallenge = 'Basic realm="restricted", charset="UTF-8"';
export const pageType = "text/html; charset=utf-8";

export const ownAnswers = {
  healthy: "serving",
  noRoute: "no route has this host and path",
  noInstance: "no instance of this service is running",
  ambiguousPath: "this spelling of the path is not accepted",
  forbidden: "your address may not use this site",
  unauthorized: "this site needs a user name and a password",
  noPasswords: "this site cannot check passwords at the moment",
  maintenance: "this site is down for maintenance",
};

/** The texts of error answers. Two name both causes: HAProxy cannot tell a header that overflows its buffer from a malformed one. */
export function limitAnswers({ headerBytes }: Limits) {
  const limit = `more than ${headerBytes} bytes or ${headerLinesMax} lines`;
  return {
    largeRequest: `the header of the request has ${limit}`,
    largeAnswer: `the header of the instance's answer has ${limit}`,
    badRequest: `the request is malformed, or its header has ${limit}`,
    badAnswer: `the instance did not answer, or its header is malformed or has ${limit}`,
    lateRequest: "the request did not arrive in time",
    lateAnswer: "the instance did not answer in time",
    untaken: "no instance of this service took the request",
  };
}

/** Both proxies keep to these, unless the entrance has limits of its own. */
export const proxyTimesMs = {
  connect: defaultLimits.connectMs,
  header: defaultLimits.headerMs,
  keepAlive: defaultLimits.keepAliveMs,
  queue: defaultLimits.queueMs,
  silence: defaultLimits.silenceMs,
  tunnel: defaultLimits.tunnelMs,
};
export const retriesMax = 3;

/** The headers of the answer to a CORS preflight. Each of `echoed` repeats a header of the request. */
export const preflightHeaders = {
  fixed: { "access-control-allow-credentials": "true", "access-control-max-age": "600", "cache-control": "no-store" },
  echoed: {
    "access-control-allow-origin": "origin",
    "access-control-allow-methods": "access-control-request-method",
    "access-control-allow-headers": "access-control-request-headers",
  },
} as const;
