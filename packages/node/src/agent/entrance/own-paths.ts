/** What a proxy answers by itself. */

/** For load balancers. */
export const healthPath = "/.well-known/aether/entrance";
/** RFC 8555, 8.3. */
export const challengePath = "/.well-known/acme-challenge/";

export const ownAnswers = {
  healthy: "serving",
  noRoute: "no route has this host and path",
  noInstance: "no instance of this service is running",
};

/** Both proxies keep to these. */
export const proxyTimesMs = {
  connect: 2_000,
  header: 30_000,
  keepAlive: 65_000,
  queue: 30_000,
  silence: 300_000,
  tunnel: 3_600_000,
};
export const retriesMax = 3;
