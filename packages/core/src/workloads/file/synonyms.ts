/** What Compose, Kubernetes and Nomad call our keys. */
import { nearest } from "../../kernel/nearest.ts";

/** In lower case, without `_` and `-`. */
const theirNames: Readonly<Record<string, string>> = {
  environment: "env",
  command: "cmd args entrypoint test",
  replicas: "count instances scale",
  schedule: "cron crons periodic",
  health: "healthcheck check livenessprobe liveness",
  readiness: "readinessprobe",
  memory: "ram mem memlimit",
  cpu: "cores",
  uses: "dependson links",
  name: "containername",
  labels: "meta",
  pool: "nodepool",
  files: "template configs",
  init: "initcontainers",
  failures: "retries failurethreshold",
  attempts: "retries maxattempts",
  grace: "startperiod initialdelayseconds",
  interval: "periodseconds",
  timeout: "timeoutseconds activedeadlineseconds",
  headers: "httpheaders",
  host: "static published",
  to: "target containerport",
};

/** Keys whose counterpart is no key of the same table. */
const advice: Readonly<Record<string, string>> = {
  stopgraceperiod: "write grace in [stop]",
  killtimeout: "write grace in [stop]",
  terminationgraceperiodseconds: "write grace in [stop]",
  stopsignal: "write signal in [stop]",
  killsignal: "write signal in [stop]",
  build: "Aether builds no images; build it, and name its archive or tag in image",
  networks: "leave it out, and name the services that it talks to in uses",
  secrets: "write ${secrets:NAME} in [environment] or [[files]]",
};

const plain = (name: string): string => name.toLowerCase().replaceAll(/[_-]/g, "");

/** The one of `known` that an unknown key stands for, or is a misspelling of. */
export const meantKey = (name: string, known: readonly string[]): string | undefined =>
  known.find((key) => plain(key) === plain(name) || theirNames[key]?.split(" ").includes(plain(name))) ??
  nearest(name.toLowerCase(), known);

export const adviceFor = (name: string): string | undefined =>
  Object.hasOwn(advice, plain(name)) ? advice[plain(name)] : undefined;
