/** How many nodes one request for telemetry may name. Apart from the route, because the command loads no schemas. */
export const samplesMax = 100;
